/** Synchronous work that yields wherever other work may run. The caller decides whether any does. */
export type Steps<T = void> = Generator<void, T, void>;

/** Runs all steps at once. */
export function finish<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
