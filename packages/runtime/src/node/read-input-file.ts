import { createReadStream } from "node:fs";

const inputFileBytesMax = 32 * 2 ** 20;

/**
 * Reads a configuration file, key or manifest whole. The path may name a pipe or a device, whose size is unknown.
 *
 * @throws Error with a system error code, or without one if the file is larger than 32 MiB
 */
export async function readInputFile(path: string): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of createReadStream(path) as AsyncIterable<Buffer>) {
    length += chunk.length;
    if (length > inputFileBytesMax)
      throw new RangeError(`the file exceeds the limit of ${inputFileBytesMax / 2 ** 20} MiB`);
    chunks.push(chunk);
  }
  return new Uint8Array(Buffer.concat(chunks));
}
