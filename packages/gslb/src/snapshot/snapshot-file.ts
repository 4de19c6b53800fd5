import { createHash } from "node:crypto";
import { deflateSync, inflateSync } from "node:zlib";
import * as v from "valibot";
import { mebibytesText } from "../config/budget-config.ts";
import { objectOf, parseDocument, recordOf, strings, time } from "../resources/stored-json.ts";

/** A JSON array of objects, compressed and in base64. Small pages keep the memory for reading and writing low. */
export type Page = string;

/** The program version and the settings that decide which objects are read, by name. */
export type SnapshotOwner = Readonly<Record<string, string>>;

export interface Snapshot {
  readonly owner: SnapshotOwner;
  /** When the API server last confirmed the objects, in wall-clock milliseconds. */
  readonly confirmedAt: number;
  /** Each informer's objects, by `Informer.id`. */
  readonly caches: Readonly<Record<string, readonly Page[]>>;
}

export interface SnapshotExpectation {
  readonly owner: SnapshotOwner;
  readonly now: number;
  readonly maxAgeSeconds: number;
  /** The cache budget. Default: unlimited. */
  readonly cacheBytes?: number | undefined;
}

const document = {
  format: 1,
  bytesMax: 2 ** 28,
  schema: objectOf<Snapshot>({ owner: recordOf(v.string()), confirmedAt: time, caches: recordOf(strings) }),
};
const firstLineBytes = 65;
const pageBytes = 256 * 1024;
/** A page ends with a whole object, which API servers limit to a few MiB. */
const pageBytesMax = 16 * 2 ** 20;
/** The limit for all pages is well above the cache budget, which does not count every informer. */
const expanded = { budgets: 4, bytesMin: 64 * 2 ** 20 };
/** If the clock was set back further than this, the snapshot's age is unknown. */
const clockStepSecondsMax = 60;

/** The file has two lines: the SHA-256 of the second, and the snapshot as JSON. */
export function encodeSnapshot(snapshot: Snapshot): Uint8Array {
  const text = JSON.stringify({ format: document.format, ...snapshot });
  // Hashing the text, or joining it with the first line, would each copy it.
  const file = Buffer.alloc(firstLineBytes + Buffer.byteLength(text));
  file.write(text, firstLineBytes);
  file.write(`${checksum(file.subarray(firstLineBytes))}\n`);
  return file;
}

/** @returns the snapshot, or why it must not be used. The reason quotes no object, since some are Secrets. */
export function decodeSnapshot(bytes: Uint8Array, expected: SnapshotExpectation): Snapshot | string {
  const [sum, text = "", ...rest] = new TextDecoder().decode(bytes).split("\n", 3);
  if (rest.length > 0 || sum !== checksum(text)) return "it is damaged";
  const snapshot = parseDocument(text, document);
  if (typeof snapshot === "string") return "its format is unknown";
  const { owner, now, maxAgeSeconds } = expected;
  const other = Object.keys(owner).find((name) => snapshot.owner[name] !== owner[name]);
  if (other !== undefined) return `it was written with a different ${other}`;
  const ageSeconds = Math.ceil((now - snapshot.confirmedAt) / 1000);
  if (ageSeconds < -clockStepSecondsMax) return "its time is in the future";
  if (ageSeconds > maxAgeSeconds)
    return `it is ${ageSeconds} s old, and MERIDIAN_SNAPSHOT_MAX_AGE_SECONDS is ${maxAgeSeconds}`;
  return pagesProblem(snapshot, expected) ?? snapshot;
}

/** Expands every page once, because an informer cannot undo a restore that fails halfway. */
function pagesProblem(
  { caches }: Snapshot,
  { cacheBytes = Infinity }: SnapshotExpectation,
): string | undefined {
  const bytesMax = Math.max(expanded.bytesMin, expanded.budgets * cacheBytes);
  let bytes = 0;
  try {
    for (const page of Object.values(caches).flat())
      if ((bytes += expand(page).length) > bytesMax)
        return `its objects exceed ${mebibytesText(bytesMax)}; raise the memory limit or MERIDIAN_BUDGET_CACHE_MIB`;
    return undefined;
  } catch {
    return `a page is damaged or expands to over ${mebibytesText(pageBytesMax)}`;
  }
}

/**
 * Packs JSON-encoded objects into pages. All pages share one buffer, because V8 frees unused buffers only once there are tens
 * of megabytes of them.
 */
export function* toPages(objects: Iterable<Uint8Array>): Generator<Page> {
  let json = Buffer.alloc(0);
  let length = 0;
  const takePage = (): Page => {
    const end = length + json.write("]", length);
    length = 0;
    return deflateSync(json.subarray(0, end), { level: 1 }).toString("base64");
  };
  for (const object of objects) {
    const neededBytes = length + object.length + "[]".length;
    if (neededBytes > json.length) json = Buffer.concat([json], 2 * neededBytes);
    length += json.write(length === 0 ? "[" : ",", length);
    json.set(object, length);
    length += object.length;
    if (length >= pageBytes) yield takePage();
  }
  if (length > 0) yield takePage();
}

export function* fromPages(pages: readonly Page[]): Generator<unknown> {
  for (const page of pages) yield* JSON.parse(expand(page).toString()) as readonly unknown[];
}

function expand(page: Page): Buffer {
  return inflateSync(Buffer.from(page, "base64"), { maxOutputLength: pageBytesMax });
}

function checksum(text: string | Uint8Array): string {
  return createHash("sha256").update(text).digest("hex");
}
