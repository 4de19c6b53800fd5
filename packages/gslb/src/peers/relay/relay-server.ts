import type { RequestInterceptor } from "@meridian/dns";
import type { Clock } from "@meridian/runtime";
import type { ViewMemory } from "../peer-memory.ts";
import { servePrivateZones } from "../private-zones.ts";
import { RecordSlices } from "../record-slices.ts";
import type { TransferredView } from "../transferred-view.ts";
import { relayLabelPrefix, relayOrigin, reportSections, type RelayReport } from "./relay-protocol.ts";
import { RelayedZone } from "./relayed-zone.ts";

/** The parts of a `PeerSession` that a relay reads. */
export interface RelayedSession extends Pick<ViewMemory, "reserveRelayed" | "releaseRelayed"> {
  readonly zone: string;
  readonly geoTag: string;
  readonly transferredView: TransferredView;
  /** `undefined` unless the view is kept current by direct contact. A relayed view is never relayed again. */
  readonly relayReport: RelayReport | undefined;
}

export interface RelayServerOptions {
  readonly clock: Clock;
  readonly sessions: (zone: string) => readonly RelayedSession[];
  /** Whether the watchdog has expired, so that the sessions may be stale. */
  readonly isWithheld: () => boolean;
}

interface HeldZone {
  readonly zone: RelayedZone;
  readonly cancelDrop: () => void;
  /** The latest update, which the next one waits for. */
  readonly updated: Promise<void>;
}

/** A relayed zone is dropped when it has not been transferred for this long. */
const unusedMs = 300_000;
/** A large update gets longer slices after this time, because a cluster is waiting for it. */
const updateDueMs = 250;

/**
 * Answers clusters that cannot reach a peer themselves: an SOA query reports this cluster's contact with that peer, and
 * a zone transfer returns its view. Both require the peer key. Nothing is allocated until the first transfer.
 */
export class RelayServer implements Disposable {
  /** For `Authority.onSignedQuery`. */
  readonly intercept: RequestInterceptor;
  readonly #options: RelayServerOptions;
  readonly #zones = new Map<string, HeldZone>();

  constructor(options: RelayServerOptions) {
    this.#options = options;
    this.intercept = servePrivateZones(options.clock, {
      labelPrefix: relayLabelPrefix,
      beforeTransfer: (origin) => this.#update(origin),
      zone: (origin) => this.#session(origin)?.relayReport && this.#zones.get(origin)?.zone.current,
      soaSections: (origin) => {
        const report = this.#session(origin)?.relayReport;
        return report && reportSections(origin, report);
      },
    });
  }

  /** How many peers' views are held for transfers. */
  get zoneCount(): number {
    return this.#zones.size;
  }

  [Symbol.dispose](): void {
    for (const { cancelDrop } of this.#zones.values()) cancelDrop();
    this.#zones.clear();
  }

  #session(origin: string): RelayedSession | undefined {
    if (this.#options.isWithheld()) return undefined;
    const sessions = this.#options.sessions(origin.slice(origin.indexOf(".") + 1));
    return sessions.find(({ geoTag, zone }) => relayOrigin(geoTag, zone) === origin);
  }

  async #update(origin: string): Promise<void> {
    const { clock } = this.#options;
    const session = this.#session(origin);
    if (session?.relayReport === undefined) return;
    const known = this.#zones.get(origin);
    known?.cancelDrop();
    const drop = (): void => {
      this.#zones.delete(origin);
      session.releaseRelayed();
    };
    if (!session.reserveRelayed()) return drop();
    const zone = known?.zone ?? new RelayedZone(origin, session.zone);
    const cancelDrop = clock.after(unusedMs, drop);
    const update = async (): Promise<void> => {
      const { transferredView: view, relayReport: report } = session;
      if (report) await new RecordSlices(clock, updateDueMs).finish(zone.updateInSteps(view, report.serial));
    };
    const updated = known?.updated.then(update, update) ?? update();
    this.#zones.set(origin, { zone, cancelDrop, updated });
    await updated;
  }
}
