import { createReadStream } from "node:fs";

/**
 * Reads a configuration file or manifest whole, from a path or a stream such as standard input. The path may name a
 * pipe or a device, whose size is unknown.
 *
 * @throws Error with a system error code, or without one if the file is larger than 32 MiB
 */
export function readInputFile(source: string | AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  return readUpTo(source, 32);
}

/**
 * Reads a file of keys, tokens or certificates. Its limit is lower, because their parsers take many times its size.
 *
 * @throws Error with a system error code, or without one if the file is larger than 4 MiB
 */
export function readCredentialFile(path: string): Promise<Uint8Array> {
  return readUpTo(path, 4);
}

async function readUpTo(source: string | AsyncIterable<Uint8Array>, limitMiB: number): Promise<Uint8Array> {
  const stream: AsyncIterable<Uint8Array> = typeof source === "string" ? createReadStream(source) : source;
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of stream) {
    length += chunk.length;
    if (length > limitMiB * 2 ** 20)
      throw new RangeError(`the file exceeds the limit of ${limitMiB} MiB; make it smaller`);
    chunks.push(chunk);
  }
  return new Uint8Array(Buffer.concat(chunks));
}
