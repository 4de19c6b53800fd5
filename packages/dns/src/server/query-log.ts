import type { AnswerDatagram, Runtime } from "@meridian/runtime";
import { ipToText } from "@meridian/runtime/internal";
import { rcodeToText, typeToText } from "../message/codes.ts";
import { nameToAbsoluteText } from "../name/name.ts";
import { QueryLogRing, type QueryLogEntry } from "./query-log-ring.ts";

/** The destination, format and sampling rate of a `QueryLog`. */
export interface QueryLogOptions {
  /** Writes complete lines. Meanwhile, up to 4,096 entries per thread are buffered, and the rest count as lost. */
  readonly write: (lines: string) => Promise<void>;
  /**
   * `json` writes one object per line. `text` writes time, transport, client, opcode, question, rcode, flags and size.
   * Default `json`.
   */
  readonly format?: "json" | "text";
  /** The fraction of queries to log, above 0 and up to 1. For example, 0.1 logs every tenth query. Default 1. */
  readonly rate?: number;
}

/** Cumulative line counts of a `QueryLog`. */
export interface QueryLogCounters {
  readonly written: number;
  /** Lines lost because a buffer was full or a write failed. */
  readonly lost: number;
}

const drainMs = 100;
const linesMax = 1_000;

/**
 * Logs queries and their results. Logging never blocks a response, and costs nothing when it is disabled. Client
 * subnets, cookies, signatures and response records are never logged.
 */
export class QueryLog implements AsyncDisposable {
  readonly #runtime: Runtime;
  readonly #options: QueryLogOptions;
  readonly #every: number;
  readonly #rings: QueryLogRing[] = [];
  #written = 0;
  #failed = 0;
  #stop: (() => void) | undefined;
  #writing: Promise<void> = Promise.resolve();
  #idle = true;

  constructor(runtime: Runtime, options: QueryLogOptions) {
    this.#runtime = runtime;
    this.#options = options;
    this.#every = Math.max(1, Math.round(1 / (options.rate ?? 1)));
    this.#schedule();
  }

  get counters(): QueryLogCounters {
    const lost = this.#rings.reduce((sum, ring) => sum + ring.lost, this.#failed);
    return { written: this.#written, lost };
  }

  /** Creates the ring buffer for another answering thread. The log keeps it, so a restarted thread can reuse it. */
  addRing(): QueryLogRing {
    const ring = QueryLogRing.create({ every: this.#every });
    this.#rings.push(ring);
    return ring;
  }

  /** Wraps this thread's answer function so that its queries are logged. */
  noting(answer: AnswerDatagram): AnswerDatagram {
    return this.addRing().noting(answer, { nowMs: () => this.#runtime.clock.now() });
  }

  /** Flushes the remaining entries. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop?.();
    await this.#writing;
    while (await this.#writeOnce());
  }

  #schedule(): void {
    this.#stop = this.#runtime.clock.after(drainMs, () => {
      // Only one write at a time, so that writes do not pile up behind a slow sink.
      if (this.#idle) this.#writing = this.#writeAll();
      this.#schedule();
    });
  }

  async #writeAll(): Promise<void> {
    this.#idle = false;
    while (await this.#writeOnce());
    this.#idle = true;
  }

  /** Writes up to `linesMax` lines. Returns true if more may be waiting. */
  async #writeOnce(): Promise<boolean> {
    const lines: string[] = [];
    for (const ring of this.#rings) {
      while (lines.length < linesMax) {
        const entry = ring.take();
        if (entry === undefined) break;
        const fields = fieldsOf(entry);
        lines.push(this.#options.format === "text" ? fieldsToText(fields) : JSON.stringify(fields));
      }
    }
    if (lines.length === 0) return false;
    try {
      await this.#options.write(`${lines.join("\n")}\n`);
      this.#written += lines.length;
    } catch (error) {
      this.#failed += lines.length;
      this.#runtime.log.warn("failed to write the query log", { error, lines: lines.length });
      return false;
    }
    return lines.length >= linesMax;
  }
}

/** One log line. The JSON format writes these fields, in the order of `fieldsOf`. */
interface EntryFields {
  readonly time: string;
  readonly transport: string;
  readonly client: string;
  readonly port: number;
  readonly opcode: string;
  readonly name: string;
  readonly type: string;
  readonly class: string;
  readonly rcode: string;
  readonly flags: readonly string[];
  readonly octets: number;
}

const classNames = new Map([
  [1, "IN"],
  [3, "CH"],
  [4, "HS"],
  [254, "NONE"],
  [255, "ANY"],
]);
const opcodeNames = ["QUERY", "IQUERY", "STATUS", "OPCODE3", "NOTIFY", "UPDATE"];

function fieldsToText(fields: EntryFields): string {
  const source = `${fields.transport} ${fields.client}#${fields.port} ${fields.opcode}`;
  const question = `${fields.name} ${fields.class} ${fields.type}`;
  return `${fields.time} ${source} ${question} ${fields.rcode} ${fields.flags.join(",") || "-"} ${fields.octets}`;
}

function fieldsOf(entry: QueryLogEntry): EntryFields {
  const { flags, rcode, answerOctets, client } = entry;
  const opcode = (entry.asked[2]! >>> 3) & 15;
  return {
    time: new Date(entry.timeMs).toISOString(),
    transport: entry.transport,
    client: ipToText(client),
    port: entry.port,
    opcode: opcodeNames[opcode] ?? `OPCODE${opcode}`,
    ...questionOf(entry.question),
    rcode: answerOctets > 0 ? rcodeToText(rcode) : answerOctets === 0 ? "SILENCE" : "DEFERRED",
    flags: [
      ...((flags & 0x0400) === 0 ? [] : ["aa"]),
      ...((flags & 0x0200) === 0 ? [] : ["tc"]),
      ...((entry.asked[2]! & 1) === 0 ? [] : ["rd"]),
    ],
    octets: Math.max(0, answerOctets),
  };
}

function questionOf(question: Uint8Array): { name: string; type: string; class: string } {
  const nameEnd = question.length - 4;
  if (nameEnd < 1) return { name: "-", type: "-", class: "-" };
  const classNumber = (question[nameEnd + 2]! << 8) | question[nameEnd + 3]!;
  return {
    name: nameToAbsoluteText(question.subarray(0, nameEnd)),
    type: typeToText((question[nameEnd]! << 8) | question[nameEnd + 1]!),
    class: classNames.get(classNumber) ?? `CLASS${classNumber}`,
  };
}
