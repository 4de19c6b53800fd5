import type { Disk, DiskReader } from "@meridian/runtime";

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
