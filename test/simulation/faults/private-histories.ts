import { DnsClient, type Authority, type DnsProbe, type DnsQueryOptions, type Verdict } from "@meridian/dns";
import type { Runtime } from "@meridian/runtime";
import { changingZones } from "./wrong-zones.ts";

/** Counts each peer's outages as seen from here, and reads them into the standing that the peer publishes. */
abstract class PrivateHistoryClient extends DnsClient {
  readonly #clock: Runtime["clock"];
  readonly #peers = new Map<string | undefined, { readonly heardAtMs: number; readonly outages: number }>();

  constructor(runtime: Runtime, options: { readonly from: string }) {
    super(runtime, options);
    this.#clock = runtime.clock;
  }

  protected abstract misread(text: string, outages: number): string;

  override probe(question: DnsProbe): () => void {
    const { address } = question.server;
    const onResponse: DnsProbe["onResponse"] = (verdict) => {
      const nowMs = this.#clock.monotonicMs();
      const { heardAtMs = nowMs, outages = 0 } = this.#peers.get(address) ?? {};
      this.#peers.set(address, { heardAtMs: nowMs, outages: outages + Number(nowMs > heardAtMs + 2_000) });
      question.onResponse(verdict);
    };
    return super.probe({ ...question, onResponse });
  }

  override async query(question: DnsQueryOptions): Promise<Verdict> {
    const verdict = await super.query(question);
    if (verdict.state !== "answered") return verdict;
    const { outages = 0 } = this.#peers.get(verdict.server.address) ?? {};
    const records = verdict.records.map((record) => ({
      ...record,
      data: this.misread(record.data, outages),
    }));
    return { ...verdict, records };
  }
}

export class PrivateDelayClient extends PrivateHistoryClient {
  protected misread(text: string, outages: number): string {
    return outages > 0 ? text.replace('"phase=steady"', '"phase=waiting"') : text;
  }
}

export class PrivateDampingClient extends PrivateHistoryClient {
  protected misread(text: string, outages: number): string {
    return outages >= 3 ? text.replace('"standing=1"', '"standing=1" "flapping=9999999999"') : text;
  }
}

/** Publishes a host as new, without a wait, once its Gslb has been deleted. */
export function forgettingWaits(authority: Authority): void {
  let isDeleted = false;
  changingZones((sets, name) => {
    isDeleted ||= /^app-\d\._localtargets\./.test(name) && sets.length === 0;
    if (!isDeleted) return sets;
    return sets.map((set) => ({
      ...set,
      data: set.data.map((text) => text.replace("phase=waiting", "phase=steady")),
    }));
  })(authority);
}
