import { DnsClient, type DnsQueryOptions, type Verdict } from "@meridian/dns";
import type { Runtime } from "@meridian/runtime";

export class StaleAnswerClient extends DnsClient {
  readonly #last = new Map<string, Verdict>();

  override async query(question: DnsQueryOptions): Promise<Verdict> {
    const key = `${question.name} ${question.type} ${question.servers[0]?.address}`;
    const verdict = await super.query(question);
    if (verdict.state === "answered") this.#last.set(key, verdict);
    return verdict.state === "unreachable" ? (this.#last.get(key) ?? verdict) : verdict;
  }
}

export class EmptyOnTimeoutClient extends DnsClient {
  override async query(question: DnsQueryOptions): Promise<Verdict> {
    const verdict = await super.query(question);
    const [server] = question.servers;
    if (verdict.state === "answered" || server === undefined) return verdict;
    const nothing = { records: [], authority: [], additional: [] };
    return { state: "answered", outcome: "nxdomain", authoritative: true, server, ...nothing };
  }
}

export class TargetDroppingClient extends DnsClient {
  override async query(question: DnsQueryOptions): Promise<Verdict> {
    const verdict = await super.query(question);
    const isPeerQuery = question.name.startsWith("localtargets-");
    if (!isPeerQuery || verdict.state !== "answered" || verdict.records.length < 2) return verdict;
    return { ...verdict, records: verdict.records.slice(0, -1) };
  }
}

export class EmptyFirstAnswerClient extends DnsClient {
  readonly #queried = new Set<string>();

  override async query(question: DnsQueryOptions): Promise<Verdict> {
    const verdict = await super.query(question);
    const key = `${question.name} ${question.servers[0]?.address}`;
    const isFirst = question.name.startsWith("localtargets-") && !this.#queried.has(key);
    this.#queried.add(key);
    return isFirst && verdict.state === "answered" ? { ...verdict, outcome: "nodata", records: [] } : verdict;
  }
}

/** Backs off exponentially, up to 2 minutes. That is normal for a client, but delays a peer's recovery. */
export class BackingOffClient extends DnsClient {
  readonly #runtime: Runtime;
  readonly #until = new Map<string, { untilMs: number; pauseMs: number }>();

  constructor(runtime: Runtime, options: { readonly from: string }) {
    super(runtime, options);
    this.#runtime = runtime;
  }

  override async query(question: DnsQueryOptions): Promise<Verdict> {
    const key = question.servers[0]?.address ?? "";
    const nowMs = this.#runtime.clock.monotonicMs();
    const pause = this.#until.get(key);
    if (pause !== undefined && nowMs < pause.untilMs) return { state: "unreachable", reason: "backing off" };
    const verdict = await super.query(question);
    if (verdict.state !== "unreachable") this.#until.delete(key);
    else {
      const pauseMs = Math.min(120_000, (pause?.pauseMs ?? 5_000) * 2);
      this.#until.set(key, { pauseMs, untilMs: nowMs + pauseMs });
    }
    return verdict;
  }
}

export class SerializingClient extends DnsClient {
  #queue: Promise<unknown> = Promise.resolve();

  override query(question: DnsQueryOptions): Promise<Verdict> {
    const result = this.#queue.then(() => super.query(question));
    this.#queue = result.catch(() => {});
    return result;
  }
}

/** Rejects responses without the AA flag, which k8gb never sets. */
export class StrictClient extends DnsClient {
  override async query(question: DnsQueryOptions): Promise<Verdict> {
    const verdict = await super.query(question);
    const isPeerQuery = question.name.startsWith("localtargets-");
    return isPeerQuery && verdict.state === "answered" && !verdict.authoritative
      ? { state: "unreachable", reason: "not authoritative" }
      : verdict;
  }
}

/** Queries only a peer's first address. k8gb has the same flaw with the last address. */
export class OneAddressClient extends DnsClient {
  override query(question: DnsQueryOptions): Promise<Verdict> {
    const { address } = question.servers[0] ?? { address: "" };
    return super.query({
      ...question,
      servers: question.servers.filter((server) => server.address === address),
    });
  }
}

/** Keeps returning the first SOA serial that each server reported for a zone. */
export class StuckSerialClient extends DnsClient {
  readonly #first = new Map<string, Verdict>();

  override async query(question: DnsQueryOptions): Promise<Verdict> {
    const verdict = await super.query(question);
    if (question.type !== "SOA" || verdict.state !== "answered") return verdict;
    const key = `${question.name} ${question.key === undefined} ${question.servers[0]?.address}`;
    const first = this.#first.get(key) ?? verdict;
    this.#first.set(key, first);
    return first;
  }
}

/** Never gets a response from a relay. */
export class NoRelayClient extends DnsClient {
  override async query(question: DnsQueryOptions): Promise<Verdict> {
    return question.name.startsWith("_via-")
      ? { state: "unreachable", reason: "no relay" }
      : super.query(question);
  }
}
