import { requestBodyBytesMax } from "@meridian/apiserver";

interface MemoryShares {
  readonly retention: { readonly bytesMax?: number };
  readonly decodeCacheBytesMax?: number;
  readonly http: { readonly bufferedBytesMax?: number };
}

/**
 * Under a small memory limit, the history, the cache of decoded objects and the open requests each get an eighth of it in place of their
 * defaults.
 *
 * @param limitBytes 0 if there is no limit
 */
export function memoryShares(limitBytes: number = process.constrainedMemory()): MemoryShares {
  const share = Math.floor(limitBytes / 8) || Infinity;
  return {
    retention: share < 256 * 2 ** 20 ? { bytesMax: share } : {},
    http: share < 256 * 2 ** 20 ? { bufferedBytesMax: Math.max(share, 2 * requestBodyBytesMax) } : {},
    ...(share < 128 * 2 ** 20 && { decodeCacheBytesMax: share }),
  };
}
