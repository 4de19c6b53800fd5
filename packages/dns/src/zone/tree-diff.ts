import type { Name } from "../name/name.ts";
import type { WorkSlices } from "./work-slices.ts";
import { content } from "./zone-layout.ts";
import type { OwnerChange, ZoneTree } from "./zone-tree.ts";

/** Applying a difference takes several times its size, on top of both trees. Swapping the trees takes nothing. */
const diffBytesMax = 4 * 2 ** 20;

/**
 * Computes, in time slices, the changes that turn `from` into `to`, ignoring the apex. Both must have the same origin.
 * Returns `undefined` if more than `ownersMax` owners, or 4 MiB, differ. `to` must not change meanwhile, and the result
 * is invalid if `from` does.
 */
export async function diffTrees(
  { from, to }: { readonly from: ZoneTree; readonly to: ZoneTree },
  { slices, ownersMax }: { readonly slices: WorkSlices; readonly ownersMax: number },
): Promise<readonly OwnerChange[] | undefined> {
  const changes: OwnerChange[] = [];
  let bytes = 0;
  const add = (change: OwnerChange): void => {
    const { name, words } = change;
    const node = from.find(name);
    const at = node === 0 ? 0 : from.contentOf(node);
    bytes += (words?.byteLength ?? 0) + (at === 0 ? 0 : 4 * from.view.words[at + content.size]!);
    changes.push(change);
  };
  for (const node of to.nodes()) {
    if (changes.length > ownersMax || bytes > diffBytesMax) return undefined;
    const pause = slices.step();
    if (pause !== undefined) await pause;
    const at = to.contentOf(node);
    if (at === 0 || node === to.apex) continue;
    const { words } = to.view;
    const change = { name: to.view.nameOf(node), words: words.subarray(at, at + words[at + content.size]!) };
    if (!from.has(change)) add({ name: change.name, words: change.words.slice() });
  }
  const pin = from.pin();
  try {
    for (const { node } of from.pinnedContents(pin)) {
      if (changes.length > ownersMax || bytes > diffBytesMax) return undefined;
      const pause = slices.step();
      if (pause !== undefined) await pause;
      const name = from.view.nameOf(node);
      if (node !== from.apex && !isOwner(to, name)) add({ name, words: undefined });
    }
  } finally {
    from.unpin(pin);
  }
  return changes;
}

function isOwner(tree: ZoneTree, name: Name): boolean {
  const node = tree.find(name);
  return node !== 0 && tree.contentOf(node) !== 0;
}
