import type { Disk, DiskReader } from "@meridian/runtime";
import { concatenate } from "./message/octets.ts";

/** A missing file is empty. A disk without `openReader` reads the whole file. */
export async function openFileReader(disk: Disk, path: string): Promise<DiskReader> {
  const reader = await disk.openReader?.(path);
  if (reader !== undefined) return reader;
  const bytes = (await disk.read(path)) ?? new Uint8Array();
  return {
    sizeBytes: bytes.length,
    read: async (at, length) => bytes.subarray(at, at + length),
    [Symbol.asyncDispose]: async () => {},
  };
}

/** Replaces a file atomically. A disk without `replaceInChunks` needs the whole content in memory. */
export async function replaceFile(
  disk: Disk,
  path: string,
  chunks: AsyncIterable<Uint8Array>,
): Promise<void> {
  if (disk.replaceInChunks !== undefined) return disk.replaceInChunks(path, chunks);
  const all: Uint8Array[] = [];
  for await (const chunk of chunks) all.push(chunk);
  return disk.replace(path, concatenate(all));
}
