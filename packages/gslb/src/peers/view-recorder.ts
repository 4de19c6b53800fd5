import { recordCountText, type PeerAnswer } from "../decide/peer-view.ts";
import type { AddressFamily } from "../names/address-family.ts";
import type { HostAnswer } from "./host-poller.ts";
import type { PeerSessionOptions } from "./peer-session-options.ts";
import type { TransferredView } from "./transferred-view.ts";

type Options = Pick<PeerSessionOptions, "views" | "zone" | "geoTag">;

/** Writes one peer's answers for the hosts of one zone to `PeerViews`. */
export class ViewRecorder {
  readonly #options: Options;
  #lastOrder = 0;

  constructor(options: Options) {
    this.#options = options;
  }

  /** The hosts that this cluster tracks in the zone. */
  allHosts(): readonly string[] {
    return this.#options.views.hosts(this.#options.zone);
  }

  /** The sequence number for a new query, which keeps a late answer from replacing a newer one. */
  nextOrder(): number {
    return ++this.#lastOrder;
  }

  /** A failed A query fails both families. A peer that kept only its IPv6 targets would still be picked. */
  record({ host, family, answer, order }: HostAnswer): void {
    const { views, zone, geoTag } = this.#options;
    if (family === "A" && answer.kind === "failed") return this.recordFailure([host], answer.verdict, order);
    views.record({ host, family, zone, geoTag }, answer, order);
  }

  recordTransferred(hosts: Iterable<string>, view: TransferredView, source: string): void {
    const { views, zone, geoTag } = this.#options;
    // Most hosts share their records with the one before, and then its answer too.
    const last: Partial<
      Record<AddressFamily, { records: unknown; reportText: unknown; answer: PeerAnswer }>
    > = {};
    const answerOf = (host: string, family: AddressFamily): PeerAnswer => {
      const [records, reportText, known] = [view.records.get(host), view.reportText(host), last[family]];
      if (known !== undefined && known.records === records && known.reportText === reportText)
        return known.answer;
      const targets = records?.[family] ?? [];
      const summary = records ? recordCountText(targets.length, family) : "no Gslb for this host";
      const answer = {
        kind: "answered",
        targets,
        verdict: `${summary}, ${source}`,
        hasGslb: records !== undefined,
        policyText: records?.policyText,
        policyTtl: records?.ttl,
        reportText,
      } as const;
      last[family] = { records, reportText, answer };
      return answer;
    };
    // A new sequence number is safe, because the transferred view never goes back to older data.
    views.recordAll(hosts, { zone, geoTag, order: this.nextOrder(), answerOf });
  }

  recordFailure(hosts: readonly string[], verdict: string, order: number = this.nextOrder()): void {
    const { views, zone, geoTag } = this.#options;
    const answer = { kind: "failed", verdict } as const;
    views.recordAll(hosts, { zone, geoTag, order, answerOf: () => answer });
  }
}
