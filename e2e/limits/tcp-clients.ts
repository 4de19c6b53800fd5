import type { Socket } from "node:net";

const clientCount = 1_000;
const bytesPerClient = 200_000;
const typeNumbers = { A: 1, IXFR: 251, AXFR: 252 };

const uint16 = (...values: number[]): Buffer => Buffer.from(values.flatMap((value) => [value >> 8, value]));

/** A query with its length prefix and an EDNS padding option (RFC 7830). */
export function paddedQuery(name: string, type: keyof typeof typeNumbers, paddingBytes: number): Buffer {
  const labels = `${name}.`.split(".").map((label) => Buffer.from([label.length, ...Buffer.from(label)]));
  const opt = [Buffer.of(0), uint16(41, 1232, 0, 0, 4 + paddingBytes, 12, paddingBytes)];
  const header = uint16(1, 0, 1, 0, 0, 1);
  const question = [...labels, uint16(typeNumbers[type], 1)];
  const message = Buffer.concat([header, ...question, ...opt, Buffer.alloc(paddingBytes)]);
  return Buffer.concat([uint16(message.length), message]);
}

/** Has 1,000 clients repeat a query without reading the answers. Each stops after 3 s, or when it is reset. */
export async function pipeline(query: Buffer, open: () => Socket): Promise<void> {
  const queries = Buffer.concat(Array.from({ length: bytesPerClient / query.length }, () => query));
  const run = (): Promise<void> =>
    new Promise((resolve) => {
      const socket = open().pause();
      const timer = setTimeout(() => socket.destroy(), 3_000);
      socket.on("error", () => {});
      socket.on("close", () => {
        clearTimeout(timer);
        resolve();
      });
      socket.write(queries);
    });
  await Promise.all(Array.from({ length: clientCount }, run));
}
