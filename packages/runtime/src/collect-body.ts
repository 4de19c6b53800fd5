import { readBody, type HttpBody } from "./network.ts";

/**
 * Reads a whole response into one buffer. An array per chunk would cost hundreds of bytes even if the chunk has only one.
 *
 * @throws the result of `tooLarge` once the body exceeds `bytesMax`
 */
export async function collectBody(body: HttpBody, bytesMax: number, tooLarge: () => Error): Promise<Buffer> {
  let buffer = Buffer.alloc(0);
  let size = 0;
  await readBody(body, (chunk) => {
    size += chunk.length;
    if (size > bytesMax) throw tooLarge();
    if (size > buffer.length) buffer = Buffer.concat([buffer], Math.min(2 * size, bytesMax));
    buffer.set(chunk, size - chunk.length);
  });
  return buffer.subarray(0, size);
}
