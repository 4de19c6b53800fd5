import type { Runtime } from "../../runtime.ts";

/** Two nodes that can reach each other. With the Node runtime, both are the same machine. */
export interface ContractNodes {
  readonly server: Runtime;
  readonly client: Runtime;
  readonly serverAddress: string;
  readonly clientAddress: string;
}

/** A runtime implementation under test. */
export interface ContractSubject {
  readonly name: string;
  /** Runs `body` on fresh nodes, advances time until it settles, and cleans up. */
  readonly run: (body: (nodes: ContractNodes) => Promise<void>) => Promise<void>;
}

/** Reads a stream, such as a response body, into one buffer. */
export async function collect(stream: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of stream) chunks.push(chunk);
  const whole = new Uint8Array(chunks.reduce((sum, chunk) => sum + chunk.length, 0));
  let offset = 0;
  for (const chunk of chunks) {
    whole.set(chunk, offset);
    offset += chunk.length;
  }
  return whole;
}

export function toBytes(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

export function toText(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes);
}

/** A one-time event that a test can await. */
export class Latch {
  readonly opened: Promise<void>;
  #resolve: () => void = () => {};

  constructor() {
    this.opened = new Promise((resolve) => (this.#resolve = resolve));
  }

  open(): void {
    this.#resolve();
  }
}

/** Makes a round trip on a new connection, which gives data that was sent earlier time to arrive. */
export async function roundTrip({ server, client, serverAddress }: ContractNodes): Promise<void> {
  const far = new Latch();
  await using listener = await server.network.listenTcp({
    address: serverAddress,
    port: 0,
    onConnection: (connection) => {
      void collect(connection.received)
        .then(() => connection.end())
        .then(() => far.open());
    },
  });
  await using near = await client.network.connectTcp({ to: listener.local });
  await near.end();
  await collect(near.received);
  await far.opened;
}

/** Resolves when a counter has not changed during ten round trips. */
export async function untilStable(nodes: ContractNodes, read: () => number): Promise<void> {
  for (let before = Number.NaN; before !== read();) {
    before = read();
    for (let round = 0; round < 10; round++) await roundTrip(nodes);
  }
}

/** Position-dependent bytes, which reveal loss, duplication and reordering. */
export function pattern(length: number, start = 0): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let i = 0; i < length; i++) bytes[i] = ((start + i) * 31 + ((start + i) >> 8)) & 0xff;
  return bytes;
}
