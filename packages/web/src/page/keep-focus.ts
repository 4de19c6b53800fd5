/**
 * Moves keyboard focus when the focused element is removed, since the browser would otherwise restart at the top of the
 * page. Focus goes to the same button in the next row, then the previous row, then the first focusable element of the
 * enclosing section. Returns a cleanup function.
 */
export function keepFocus(root: HTMLElement): () => void {
  let focused: HTMLElement | undefined;
  const onFocus = (event: FocusEvent): void => {
    if (event.target instanceof HTMLElement) focused = event.target;
  };
  const observer = new MutationObserver((records) => {
    const lost = focused;
    if (lost === undefined || lost.isConnected || document.activeElement !== document.body) return;
    const record = records.find(({ removedNodes }) => [...removedNodes].some((node) => node.contains(lost)));
    if (record === undefined) return;
    focused = undefined;
    nextFocusTarget(lost, record)?.focus();
  });
  root.addEventListener("focusin", onFocus);
  observer.observe(root, { childList: true, subtree: true });
  return () => {
    root.removeEventListener("focusin", onFocus);
    observer.disconnect();
  };
}

function nextFocusTarget(lost: HTMLElement, record: MutationRecord): HTMLElement | undefined {
  const action = lost.dataset["action"];
  const same = (node: Element): HTMLElement | null =>
    action === undefined ? null : node.querySelector<HTMLElement>(`[data-action="${action}"]`);
  for (const step of ["nextSibling", "previousSibling"] as const) {
    for (let node = record[step]; node !== null; node = node[step]) {
      const found = node instanceof Element && node.isConnected ? same(node) : null;
      if (found !== null) return found;
    }
  }
  const around =
    record.target instanceof Element ? record.target.closest<HTMLElement>("section, main") : null;
  return around?.querySelector<HTMLElement>("button, input, select, [tabindex]") ?? undefined;
}
