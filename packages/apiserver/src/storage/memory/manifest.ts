import { crc32 } from "node:zlib";

/** Lists the files of the store. The manifest is the only file that is replaced, which is done atomically. */
export interface Manifest {
  readonly snapshot: Snapshot | undefined;
  /** The number of the first log after the snapshot. */
  readonly firstLog: number;
}

export interface Snapshot {
  readonly file: string;
  /** Used to detect a snapshot that was truncated at a frame boundary. */
  readonly sizeBytes: number;
}

export const manifestFile = "manifest.json";

export function encodeManifest(manifest: Manifest): Uint8Array {
  const content = JSON.stringify(manifest);
  return Buffer.from(`${content}\n${crc32(content).toString(16)}\n`);
}

/** Returns `undefined` if the checksum does not match. */
export function decodeManifest(bytes: Uint8Array): Manifest | undefined {
  const [content = "", checksum] = Buffer.from(bytes).toString("utf8").split("\n");
  if (crc32(content).toString(16) !== checksum) return undefined;
  return JSON.parse(content) as Manifest;
}

export function logFile(number: number): string {
  return `log-${String(number).padStart(10, "0")}`;
}

export function snapshotFile(number: number): string {
  return `snapshot-${String(number).padStart(10, "0")}`;
}
