import { DnsError } from "../dns-error.ts";
import type { MmdbFile } from "./mmdb-file.ts";
import {
  recordsBetweenPauses,
  stepsBetweenPauses,
  type Pause,
  type TrieBuilder,
  type TrieReference,
} from "./trie-builder.ts";

const depthMax = 128;
const unvisited = 0x7fff_ffff;
const entered = 0x7fff_fffe;
/** A prime, so that records of equal size use all slots. Large city databases have about this many records. */
const cacheSlotsMax = 1_000_003;

/**
 * Converts a database's search tree into a compact trie. Records that `leafOf` does not distinguish become one leaf.
 * Shared subtrees, such as the IPv4 space under several IPv6 prefixes, stay shared.
 *
 * @throws DnsError `BadGeoData` if the tree or a record is corrupt
 */
export async function importMmdb(
  builder: TrieBuilder,
  file: MmdbFile,
  { leafOf, pause }: { readonly leafOf: (recordAt: number) => number; readonly pause: Pause },
): Promise<{ readonly v4: TrieReference; readonly v6: TrieReference }> {
  const slots = Math.min(file.byteLength, cacheSlotsMax);
  await pause(4 * file.nodeCount + 8 * slots);
  const made = new Int32Array(file.nodeCount).fill(unvisited);
  // A cache of fixed size, because a Map would double with the number of records.
  const cachedRecords = new Uint32Array(slots);
  const cachedLeaves = new Int32Array(slots);
  let records = 0;
  const resolve = (child: number): TrieReference => {
    if (child < file.nodeCount) return made[child]!;
    if (child === file.nodeCount) return ~0;
    const slot = child % slots;
    if (cachedRecords[slot] !== child) {
      cachedRecords[slot] = child;
      cachedLeaves[slot] = ~leafOf(file.recordAt(child));
      records++;
    }
    return cachedLeaves[slot]!;
  };

  let fileStepsAtPause = file.steps;
  const path = [0];
  made[0] = entered;
  for (let steps = 1; path.length > 0; steps++) {
    const node = path[path.length - 1]!;
    const zero = file.child(node, 0);
    const one = file.child(node, 1);
    const left = resolve(zero);
    const right = left === unvisited || left === entered ? unvisited : resolve(one);
    if (left === entered || right === entered || path.length > depthMax)
      throw new DnsError("BadGeoData", "the search tree has a loop; download the database again");
    if (left === unvisited || right === unvisited) {
      const next = left === unvisited ? zero : one;
      made[next] = entered;
      path.push(next);
    } else {
      made[node] = builder.node(left, right);
      path.pop();
    }
    const hasReadMuch =
      records >= recordsBetweenPauses || file.steps - fileStepsAtPause >= stepsBetweenPauses;
    if (steps % stepsBetweenPauses === 0 || hasReadMuch) {
      [records, fileStepsAtPause] = [0, file.steps];
      await pause();
    }
  }
  if (file.ipVersion === 4) return { v4: made[0], v6: ~0 };
  let v4 = made[0];
  for (let bit = 0; bit < 96; bit++) v4 = builder.child(v4, 0);
  return { v4, v6: made[0] };
}
