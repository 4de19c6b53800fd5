import type { DnsQueryOptions, RequestInterceptor, Verdict } from "@meridian/dns";
import type { Clock } from "@meridian/runtime";
import { servePrivateZones, type ResponseParts } from "../private-zones.ts";
import { RecordSlices } from "../record-slices.ts";
import type { TransferredView } from "../transferred-view.ts";
import { parseForwardedName } from "./forwarded-query.ts";
import { relayLabelPrefix, relayOrigin, reportSections, type RelayReport } from "./relay-protocol.ts";
import { RelayedZone } from "./relayed-zone.ts";

/** The parts of a `PeerSession` that a relay reads. */
export interface RelayedSession {
  readonly zone: string;
  readonly geoTag: string;
  readonly transferredView: TransferredView;
  /** `undefined` unless the peer is in direct contact. A relayed view is never relayed again. */
  readonly relayReport: RelayReport | undefined;
  forward(question: Pick<DnsQueryOptions, "name" | "type" | "signal">): Promise<Verdict>;
  reserveRelayed(evict: () => boolean): boolean;
  releaseRelayed(): void;
}

export interface RelayServerOptions {
  readonly clock: Clock;
  readonly sessions: (zone: string) => readonly RelayedSession[];
  /** Whether the watchdog has expired, so that the sessions may be stale. */
  readonly isWithheld: () => boolean;
}

interface HeldZone {
  readonly zone: RelayedZone;
  readonly drop: () => void;
  /** From when it may be evicted, in monotonic milliseconds. */
  idleAtMs: number;
  /** The latest update, which the next one waits for. */
  readonly updated: Promise<void>;
}

/** A relayed zone is dropped when it has not been transferred for this long. */
const unusedMs = 300_000;
/** After this time without a transfer or SOA query, it is evicted if another needs its memory. Its next transfer is then an AXFR. */
const idleMs = 5_000;
/** A large update gets longer slices after this time, because a cluster is waiting for it. */
const updateDueMs = 250;
/** Half of the signed UDP requests that a DNS server has in progress, so that a dead peer cannot crowd out the reports. */
const forwardedMax = 128;
const rcodes = { noError: 0, servFail: 2, nxDomain: 3 };

/**
 * Answers clusters that cannot reach a peer themselves: an SOA query reports this cluster's contact with that peer,
 * a zone transfer returns its view, and other queries are forwarded to it. All require the peer key. Nothing is allocated until the first transfer.
 */
export class RelayServer implements Disposable {
  /** For `Authority.onSignedQuery`. */
  readonly intercept: RequestInterceptor;
  readonly #options: RelayServerOptions;
  /** The least recently transferred zone is first. */
  readonly #zones = new Map<string, HeldZone>();
  #forwarded = 0;

  constructor(options: RelayServerOptions) {
    this.#options = options;
    this.intercept = servePrivateZones(options.clock, {
      labelPrefix: relayLabelPrefix,
      beforeTransfer: (origin) => this.#update(origin),
      zone: (origin) => this.#sessionWithView(origin) && this.#zones.get(origin)?.zone.current,
      lookUp: (name, type, signal) => this.#forward(name, type, signal),
      soaSections: (origin) => {
        const report = this.#session(origin)?.relayReport;
        // A zone that is in use but unchanged gets only these queries.
        const held = this.#zones.get(origin);
        if (held !== undefined) held.idleAtMs = Math.max(held.idleAtMs, options.clock.monotonicMs() + idleMs);
        const lacksZone = this.#sessionWithView(origin) === undefined;
        return (
          report && reportSections(origin, { ...report, forwards: true, ...(lacksZone && { lacksZone }) })
        );
      },
    });
  }

  /** How many peers' views are held for transfers. */
  get zoneCount(): number {
    return this.#zones.size;
  }

  [Symbol.dispose](): void {
    for (const { drop } of this.#zones.values()) drop();
  }

  #session(origin: string): RelayedSession | undefined {
    if (this.#options.isWithheld()) return undefined;
    const sessions = this.#options.sessions(origin.slice(origin.indexOf(".") + 1));
    return sessions.find(({ geoTag, zone }) => relayOrigin(geoTag, zone) === origin);
  }

  /** A peer whose transfers fail is still reported, but its view is outdated. */
  #sessionWithView(origin: string): RelayedSession | undefined {
    const session = this.#session(origin);
    return session && currentSerial(session) !== undefined ? session : undefined;
  }

  async #forward(name: string, type: string, signal: AbortSignal): Promise<ResponseParts | undefined> {
    const target = parseForwardedName(name, type);
    if (target === undefined || this.#forwarded >= forwardedMax) return undefined;
    const session = target.origins
      .map((origin) => this.#session(origin))
      .find((each) => each?.relayReport !== undefined);
    if (session === undefined) return undefined;
    this.#forwarded += 1;
    const verdict = await session
      .forward({ name: target.name, type, signal })
      .finally(() => (this.#forwarded -= 1));
    if (verdict.state !== "answered" || verdict.outcome === "referral") return { rcode: rcodes.servFail };
    return {
      rcode: verdict.outcome === "nxdomain" ? rcodes.nxDomain : rcodes.noError,
      answers: verdict.records.flatMap((record) =>
        record.type === type ? { ...record, name, class: 1 } : [],
      ),
    };
  }

  async #update(origin: string): Promise<void> {
    const { clock } = this.#options;
    const session = this.#sessionWithView(origin);
    if (session === undefined) return;
    const known = this.#zones.get(origin);
    known?.drop();
    if (!session.reserveRelayed(() => this.#evict())) return;
    const drop = (): void => {
      cancelDrop();
      this.#zones.delete(origin);
      session.releaseRelayed();
    };
    const zone = known?.zone ?? new RelayedZone(origin, session.zone);
    const cancelDrop = clock.after(unusedMs, drop);
    const update = async (): Promise<void> => {
      const serial = currentSerial(session);
      if (serial === undefined) return;
      await new RecordSlices(clock, updateDueMs).finish(zone.updateInSteps(session.transferredView, serial));
    };
    const updated = known?.updated.then(update, update) ?? update();
    const held = { zone, drop, updated, idleAtMs: Infinity };
    this.#zones.set(origin, held);
    await updated.finally(() => (held.idleAtMs = clock.monotonicMs() + idleMs));
  }

  /** @returns false if no zone is idle */
  #evict(): boolean {
    const nowMs = this.#options.clock.monotonicMs();
    const idle = [...this.#zones.values()].find(({ idleAtMs }) => idleAtMs <= nowMs);
    idle?.drop();
    return idle !== undefined;
  }
}

/** The serial of the transferred view, if it is the reported one. */
function currentSerial({ transferredView: { serial }, relayReport }: RelayedSession): number | undefined {
  return serial === relayReport?.serial ? serial : undefined;
}
