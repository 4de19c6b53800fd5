import type { Random } from "@meridian/runtime";

/** Randomly yields the bytes whole, in two pieces, or one at a time. */
export function* randomChunks(
  bytes: Uint8Array,
  random: Pick<Random, "uint32">,
): Generator<Uint8Array, void> {
  const how = random.uint32() % 4;
  if (how === 0 && bytes.length > 1) {
    const at = 1 + (random.uint32() % (bytes.length - 1));
    yield bytes.subarray(0, at);
    yield bytes.subarray(at);
  } else if (how === 1 && bytes.length < 2_000) {
    for (const byte of bytes) yield Uint8Array.of(byte);
  } else {
    yield bytes;
  }
}
