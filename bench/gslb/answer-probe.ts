import { createSocket, type Socket } from "node:dgram";
import { composeRawQuestion } from "../dns/raw-question.ts";
import { machineMs } from "./cluster-protocol.ts";
import { dnsPort, hostName } from "./fleet-addresses.ts";

/** An answer to wait for. */
export interface WantedAnswer {
  /** The DNS server's address. */
  readonly address: string;
  /** The application's index. */
  readonly index: number;
  /** A cluster's address. It must be in the answer if that cluster is ready, and absent from a non-empty answer if not. */
  readonly target: string;
  readonly isReady: boolean;
  /** How many addresses the answer has while that cluster is ready. Default: 1. */
  readonly addressCount?: number;
}

/** Polling interval and timeout. */
export interface ProbeOptions {
  readonly intervalMs: number;
  readonly timeoutMs: number;
}

interface PendingQuery {
  readonly id: number;
  readonly question: Buffer;
  readonly address: string;
  isSent: boolean;
}

/** Limit on the queries sent per poll. A flood of probes would dominate the servers' load. */
const queriesPerPoll = 40;
const idsMax = 65_536;

/** Polls the DNS servers of a fleet until they return the wanted answers. */
export class AnswerProbe implements Disposable {
  readonly #socket: Socket = createSocket("udp4");
  readonly #waiting = new Map<number, { readonly wanted: WantedAnswer; readonly seen: () => void }>();
  #id = 0;

  constructor() {
    this.#socket.on("message", (message) => {
      const waited = this.#waiting.get(message.readUInt16BE(0));
      if (waited !== undefined && isAsWanted(message, waited.wanted)) waited.seen();
    });
  }

  /** @returns when each wanted answer was first seen, in the same order. Rejects on timeout. */
  async until(
    wanted: readonly WantedAnswer[],
    { intervalMs, timeoutMs }: ProbeOptions,
  ): Promise<readonly number[]> {
    const endMs = machineMs() + timeoutMs;
    const seenMs = new Map<number, number>();
    const open = new Map<number, PendingQuery>();
    const send = (query: PendingQuery): void => {
      query.isSent = true;
      this.#socket.send(query.question, dnsPort, query.address);
    };
    const sendNext = (): void => {
      // Queries are sent in order, so this sends the first one that is still unsent.
      for (const each of open.values()) if (!each.isSent) return send(each);
    };
    for (const [at, each] of wanted.entries()) {
      const id = (this.#id = (this.#id + 1) % idsMax);
      const question = Buffer.from(composeRawQuestion({ id, name: hostName(each.index), type: "A" }));
      open.set(at, { id, question, address: each.address, isSent: false });
      this.#waiting.set(id, {
        wanted: each,
        seen: () => {
          seenMs.set(at, machineMs());
          open.delete(at);
          this.#waiting.delete(id);
          sendNext();
        },
      });
    }
    while (open.size > 0) {
      if (machineMs() > endMs) {
        const [[at] = [0]] = open;
        for (const { id } of open.values()) this.#waiting.delete(id);
        const { index, address, target, isReady } = wanted[at]!;
        const what = `${isReady ? "with" : "without"} ${target}`;
        throw new Error(
          `${address} did not answer ${hostName(index)} ${what} within ${timeoutMs} ms; ${open.size - 1} other answers are also pending`,
        );
      }
      for (const each of [...open.values()].slice(0, queriesPerPoll)) send(each);
      await new Promise((resolve) => setTimeout(resolve, intervalMs));
    }
    return wanted.map((_, at) => seenMs.get(at)!);
  }

  [Symbol.dispose](): void {
    this.#socket.close();
  }
}

function isAsWanted(message: Buffer, { target, isReady, addressCount = 1 }: WantedAnswer): boolean {
  const bytes = Buffer.from(target.split(".").map(Number));
  const answers = message.readUInt16BE(6);
  const hasTarget = message.indexOf(bytes, 12) >= 0;
  return isReady ? answers === addressCount && hasTarget : answers > 0 && !hasTarget;
}
