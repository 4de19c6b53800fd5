import { closeSync, openSync, readSync } from "node:fs";
import { join } from "node:path";

/** MDB_MAGIC, which starts an LMDB meta page, in little-endian order. */
const magic: Buffer = Buffer.from([0xde, 0xc0, 0xef, 0xbe]);

/**
 * Checks that the data file is missing, empty or has LMDB's magic number. LMDB memory-maps the file without validating
 * it, so a foreign file would crash the process rather than throw.
 */
export function looksLikeLmdb(folder: string): boolean {
  let file: number;
  try {
    file = openSync(join(folder, "data.mdb"), "r");
  } catch {
    return true; // Missing or unreadable. Opening the environment gives a better error.
  }
  try {
    const head = Buffer.alloc(64);
    const length = readSync(file, head, 0, head.length, 0);
    return length === 0 || head.includes(magic);
  } finally {
    closeSync(file);
  }
}
