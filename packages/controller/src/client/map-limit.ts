import { freeBytes } from "@meridian/runtime/internal";
import { isText, skipToKey, skipToValue, skipValue, unsure } from "./json-scan.ts";
import type { ObjectReading } from "./object-reading.ts";

/** Limits the entries of labels, annotations and other maps. See `InformerOptions.mapLimit`. */
export interface MapLimit {
  /** The first entries of each map that are kept. */
  readonly entriesMax: number;
  /** Up to `entriesMax` further entries are kept if their whole key matches. Its flags are ignored. */
  readonly neededKeys: RegExp;
  /** Like `neededKeys`, but other entries cannot displace these. It must match only a fixed set of keys. */
  readonly requiredKeys?: RegExp;
}

/** Bytes to remove. */
type Range = readonly [start: number, end: number];

/** An object or array that the scan is inside. */
interface Container {
  readonly isObject: boolean;
  commas: number;
  /** The offset of the current member's key, after its opening quote. */
  keyAt: number;
}

const [quote, comma, colon] = [0x22, 0x2c, 0x3a];
const [openBrace, closeBrace, openBracket, closeBracket] = [0x7b, 0x7d, 0x5b, 0x5d];
const statusKey = Buffer.from('status"');
const entryBytesMin = '"a":0,'.length;
const pathLengthMax = 200;

/** The path of the first map that a `MapLimit` has truncated in a cached object, such as `metadata.labels`. */
export function truncatedMapOf(object: object | undefined): string | undefined {
  const { truncatedMap } = (object ?? {}) as { readonly truncatedMap?: unknown };
  return typeof truncatedMap === "string" ? truncatedMap : undefined;
}

/** Calls `use` with the result of `limitMaps`, which is valid only until it returns. */
export function withLimitedMaps<Result>(
  reading: ObjectReading,
  limit: MapLimit | undefined,
  use: (limited: ObjectReading) => Result,
): Result {
  const limited = limitMaps(reading, limit);
  const result = use(limited);
  if (limited !== reading) freeBytes(limited.octets);
  return result;
}

/**
 * Truncates the maps in a JSON object without decoding it. Once a map with 100,000 keys is decoded, every comparison or copy
 * of it blocks the event loop for about 100 ms.
 */
export function limitMaps(reading: ObjectReading, limit: MapLimit | undefined): ObjectReading {
  const { octets, start, end, format, key, version } = reading;
  if (limit === undefined || end - start < entryBytesMin * limit.entriesMax || octets[start] !== openBrace)
    return reading;
  const json = octets.subarray(start, end);
  const { removed, path } = findExcess(json, limit) ?? { removed: [] };
  if (removed.length === 0) return reading;
  const kept = removed.map(([from], index) => json.subarray(removed[index - 1]?.[1] ?? 0, from));
  // The marker is part of the JSON, so that it survives a snapshot of the cache.
  const closing = path === undefined ? "}" : `,"truncatedMap":${JSON.stringify(path)}}`;
  const bytes = Buffer.concat([...kept, json.subarray(removed.at(-1)![1], -1), Buffer.from(closing)]);
  const uid = octets.subarray(reading.uidStart, reading.uidEnd);
  const uidStart = bytes.indexOf(uid);
  return {
    octets: bytes,
    start: 0,
    end: bytes.length,
    format,
    key,
    version,
    uidStart,
    uidEnd: uidStart + uid.length,
  };
}

/** @returns `undefined` for malformed JSON, which decoding reports later */
function findExcess(
  json: Buffer,
  limit: MapLimit,
): { removed: Range[]; path?: string | undefined } | undefined {
  const removed: Range[] = [];
  const parents: Container[] = [];
  const isNeeded = keyMatcher(json, limit.neededKeys);
  const isRequired = limit.requiredKeys && keyMatcher(json, limit.requiredKeys);
  const isKept = (keyAt: number, keptCount: number): boolean =>
    (keptCount < limit.entriesMax && isNeeded(keyAt)) || isRequired?.(keyAt) === true;
  let container: Container | undefined = { isObject: true, commas: 0, keyAt: 0 };
  let path: string | undefined;
  let stringAt = 0;
  for (let at = 1; container !== undefined;) {
    if (at === unsure || at >= json.length) return undefined;
    const byte = json[at++];
    if (byte === quote) {
      stringAt = at;
      at = skipValue(json, at - 1);
    } else if (byte === colon) {
      container.keyAt = stringAt;
      if (parents.length === 0 && isText(json, stringAt, statusKey)) at = skipValue(json, at);
    } else if (byte === comma) {
      // The first two levels hold the object's identity.
      if (++container.commas !== limit.entriesMax || !container.isObject || parents.length < 2) continue;
      const excess = unneededEntries(json, at - 1, isKept);
      if (excess.ranges.length > 0) path ??= pathOf(json, parents);
      removed.push(...excess.ranges);
      at = excess.end;
    } else if (
      byte === openBracket &&
      parents.length === 1 &&
      pathOf(json, [...parents, container]) === "metadata.managedFields"
    ) {
      // `managedFields` repeats the keys of a large status, which must not count as a truncation.
      const end = skipValue(json, at - 1);
      // Emptying it copies the whole object, so that is done only if it may hold a long map.
      if (end - at >= entryBytesMin * limit.entriesMax) removed.push([at, end - 1]);
      at = end;
    } else if (byte === openBrace || byte === openBracket) {
      parents.push(container);
      container = { isObject: byte === openBrace, commas: 0, keyAt: 0 };
    } else if (byte === closeBrace || byte === closeBracket) container = parents.pop();
  }
  return { removed, path };
}

/** Tests keys by their offsets, which must increase. One search skips many keys, which is far faster than decoding each. */
function keyMatcher(json: Buffer, { source }: RegExp): (keyAt: number) => boolean {
  const pattern = new RegExp(`"(?:${source})"`, "g");
  let text: string | undefined;
  let matchAt = 0;
  return (keyAt) => {
    if (matchAt < keyAt) {
      pattern.lastIndex = keyAt - 1;
      matchAt = (pattern.exec((text ??= json.toString("latin1")))?.index ?? json.length) + 1;
    }
    return matchAt === keyAt;
  };
}

/** Reads the rest of a map, from a comma. Each range starts with a comma. */
function unneededEntries(
  json: Buffer,
  commaAt: number,
  isKept: (keyAt: number, keptCount: number) => boolean,
): { readonly ranges: readonly Range[]; readonly end: number } {
  const ranges: Range[] = [];
  let keptUntil = commaAt;
  let at = commaAt;
  for (let keyAt = skipToKey(json, at); keyAt >= 0; keyAt = skipToKey(json, at)) {
    const keyEnd = skipValue(json, keyAt - 1);
    const valueAt = keyEnd === unsure ? unsure : skipToValue(json, keyEnd - 1);
    const end = valueAt === unsure ? unsure : skipValue(json, valueAt);
    if (end === unsure) return { ranges: [], end };
    if (isKept(keyAt, ranges.length)) {
      ranges.push([keptUntil, at]);
      keptUntil = end;
    }
    at = end;
  }
  ranges.push([keptUntil, at]);
  return { ranges: ranges.filter(([start, end]) => end > start), end: at };
}

function pathOf(json: Buffer, parents: readonly Container[]): string {
  const parts = parents.map(({ isObject, commas, keyAt }) =>
    isObject ? `.${json.toString("utf8", keyAt, json.indexOf(quote, keyAt))}` : `[${commas}]`,
  );
  return parts.join("").slice(1, pathLengthMax);
}
