/** Joins the pieces of a response body. */
export function joined(pieces: readonly Uint8Array[]): Uint8Array {
  const { buffer, byteOffset, length } = Buffer.concat(pieces);
  return new Uint8Array(buffer, byteOffset, length);
}

/** A large piece is usually part of a stored object. Each client that stops reading would hold its own copy. */
const uncopiedBytesMin = 64 * 1024;

/** Encodes items lazily, and joins their pieces into chunks of about `chunkBytes`. Yields no empty chunk. */
export function* chunksOf<T>(
  items: Iterable<T>,
  chunkBytes: number,
  piecesOf: (item: T) => readonly Uint8Array[],
): Generator<Uint8Array> {
  let pieces: Uint8Array[] = [];
  let size = 0;
  for (const item of items) {
    for (const piece of piecesOf(item)) {
      if (piece.length < uncopiedBytesMin) {
        pieces.push(piece);
        size += piece.length;
        continue;
      }
      if (size > 0) yield joined(pieces);
      yield piece;
      pieces = [];
      size = 0;
    }
    if (size < chunkBytes) continue;
    yield joined(pieces);
    pieces = [];
    size = 0;
  }
  if (size > 0) yield joined(pieces);
}
