import { createSocket } from "node:dgram";
import type { Socket } from "node:dgram";
import { addressesOf, origin } from "./bench-zone.ts";
import { composeRawQuestion, parseRawHeader } from "./raw-question.ts";
import { composeAddressUpdate } from "./update-message.ts";

// Runs as a separate process, so that it can be pinned and run under SCHED_RR. `node update-client.js JSON` prints
// UpdateTimes.

/** Each update changes the next host, so that an earlier answer cannot be mistaken for the new one. */
export interface UpdateJob {
  readonly port: number;
  readonly firstHost: number;
  readonly hosts: number;
  readonly changes: number;
  /**
   * Determines the new addresses, together with the number of the pass over the hosts. Must be far from the previous
   * run's value.
   */
  readonly firstChange: number;
  /** Polls the name until the answer has the new address. Otherwise only waits for the UPDATE response. */
  readonly watch: boolean;
}

export interface UpdateTimes {
  /** Time from sending each UPDATE to its response. */
  readonly acceptedMs: readonly number[];
  /** Time from sending each UPDATE to the first answer with the new address. Empty without `watch`. */
  readonly seenMs: readonly number[];
  readonly rcodes: Readonly<Record<string, number>>;
}

const job = JSON.parse(process.argv[2]!) as UpdateJob;
const updates = await connected(job.port);
const questions = await connected(job.port);
const acceptedMs: number[] = [];
const seenMs: number[] = [];
const rcodes: Record<string, number> = {};
for (let n = 0; n < job.changes; n++) {
  const host = (job.firstHost + n) % job.hosts;
  const name = `host${host}.${origin}`;
  const addresses = addressesOf(host, 1 + ((job.firstChange + Math.floor(n / job.hosts)) % 90));
  const id = (job.firstChange * 1000 + n) & 0xffff;
  const update = composeAddressUpdate({ id, name, addresses, timeSeconds: Math.floor(Date.now() / 1000) });
  const begin = performance.now();
  const accepted = answered(updates, id).then((message) => {
    acceptedMs.push(performance.now() - begin);
    const { rcode } = parseRawHeader(message);
    rcodes[rcode] = (rcodes[rcode] ?? 0) + 1;
  });
  updates.send(update);
  if (job.watch) {
    const wanted = Buffer.from(addresses[0].split(".").map(Number));
    for (;;) {
      const answer = answered(questions, id);
      questions.send(composeRawQuestion({ id, name, type: "A" }));
      if ((await answer).includes(wanted)) break;
      if (performance.now() - begin > 20_000) throw new Error(`${name}: no new address within 20 s`);
    }
    seenMs.push(performance.now() - begin);
  }
  await accepted;
}
updates.close();
questions.close();
console.log(JSON.stringify({ acceptedMs, seenMs, rcodes } satisfies UpdateTimes));

async function connected(port: number): Promise<Socket> {
  const socket = createSocket("udp4");
  await new Promise<void>((resolve) => socket.connect(port, "127.0.0.1", resolve));
  return socket;
}

/** Resolves with the next message that has this ID. */
function answered(socket: Socket, id: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error("no answer within 20 s")), 20_000);
    const take = (message: Buffer): void => {
      if (message.readUInt16BE(0) !== id) return;
      clearTimeout(timer);
      socket.off("message", take);
      resolve(message);
    };
    socket.on("message", take);
  });
}
