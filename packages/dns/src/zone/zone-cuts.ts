import { node as nodeWord, nodeFlag } from "./zone-layout.ts";

/** No valid name has more ancestors than this. */
const ancestorsMax = 128;

/**
 * Returns the topmost zone cut or DNAME at or above node `from`, or 0. A DNAME at node `exact` is skipped, because a
 * DNAME does not apply to its own owner.
 */
export function topmostCutOrDname(words: Int32Array, from: number, exact: number): number {
  let top = 0;
  let node = from;
  for (let steps = 0; node !== 0 && steps < ancestorsMax; steps++) {
    const info = words[node + nodeWord.info]!;
    if ((info & nodeFlag.cut) !== 0 || ((info & nodeFlag.dname) !== 0 && node !== exact)) top = node;
    node = words[node + nodeWord.parent]!;
  }
  return top;
}

/** Whether a node has no children and owns only NSEC3 records and their signatures (RFC 5155 §7.2.8). */
export function isHidden(words: Int32Array, node: number): boolean {
  return (words[node + nodeWord.info]! & nodeFlag.hidden) !== 0 && words[node + nodeWord.children] === 0;
}
