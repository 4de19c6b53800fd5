interface MemoryShares {
  readonly retention: { readonly bytesMax?: number };
  readonly decodeCacheBytesMax?: number;
}

/**
 * Under a small memory limit, the history and the cache of decoded objects each get an eighth of it in place of their
 * defaults.
 *
 * @param limitBytes 0 if there is no limit
 */
export function memoryShares(limitBytes: number = process.constrainedMemory()): MemoryShares {
  const share = Math.floor(limitBytes / 8) || Infinity;
  return {
    retention: share < 256 * 2 ** 20 ? { bytesMax: share } : {},
    ...(share < 128 * 2 ** 20 && { decodeCacheBytesMax: share }),
  };
}
