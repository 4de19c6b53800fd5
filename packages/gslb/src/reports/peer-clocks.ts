import { EventEmitter } from "node:events";
import type { Clock } from "@meridian/runtime";
import { isSameTag } from "../names/geo-tag.ts";
import type { PeerSession } from "../peers/peer-session.ts";
import type { Peers } from "../peers/peers.ts";
import { liveName } from "../protocol/published-host.ts";
import { stringsOf } from "../protocol/txt-data.ts";

export interface PeerClocksOptions {
  readonly geoTag: string;
  readonly peers: Pick<Peers, "sessions">;
  /** Returns the TXT data at a name of a peer, or `undefined` if the query failed. */
  readonly query: (session: PeerSession, name: string) => Promise<readonly string[] | undefined>;
}

interface Reading {
  /** The peer's wall clock minus this process's monotonic clock. */
  readonly aheadMs: number;
  /** False if another peer supplied it. */
  readonly isDirect: boolean;
  /** The value of `offsetOf`. */
  readonly offsetMs: number;
}

export const clockLabel = "clock";
/** How often a cluster renews its clock record, and how often it reads its peers'. */
export const clockIntervalsMs = { publish: 500, read: 2_000 } as const;
/** Rounding and the age of a record explain this much, so a smaller change is ignored. */
const toleranceMs = 1_000;
/** A reading this close to the own clock ends an offset, which one slow response may have caused. */
const agreementMs = 250;

/** Estimates how far each peer's clock is ahead, so that the timers of a peer end at the same moment everywhere. */
export class PeerClocks extends EventEmitter<{ change: [zone: string] }> {
  readonly #clock: Pick<Clock, "now" | "monotonicMs">;
  readonly #options: PeerClocksOptions;
  readonly #readings = new WeakMap<PeerSession, Reading>();

  constructor(clock: Pick<Clock, "now" | "monotonicMs">, options: PeerClocksOptions) {
    super();
    this.#clock = clock;
    this.#options = options;
  }

  /** In milliseconds. 0 if it is unknown or small. */
  offsetOf(session: PeerSession): number {
    return this.#readings.get(session)?.offsetMs ?? 0;
  }

  /** This cluster's time and that of each peer that it has read, as TXT data: `"eu=1767225600000" "us=1767225660000"`. */
  recordOf(zone: string): string {
    const { geoTag, peers } = this.#options;
    const others = peers.sessions(zone).flatMap((session) => {
      const reading = this.#readings.get(session);
      return reading?.isDirect === true
        ? [[session.geoTag, reading.aheadMs + this.#clock.monotonicMs()] as const]
        : [];
    });
    return [[geoTag, this.#clock.now()] as const, ...others]
      .map(([tag, ms]) => `"${tag}=${Math.round(ms)}"`)
      .join(" ");
  }

  /** Queries a peer's clock. An authenticated peer also supplies the clocks of those that this cluster cannot query. */
  async read(session: PeerSession): Promise<void> {
    const { peers, query } = this.#options;
    const isAuthenticated = session.sharedKey !== undefined;
    const records = await query(session, liveName(clockLabel, session.zone));
    for (const part of records?.flatMap(stringsOf) ?? []) {
      const [, geoTag = "", time] = /^([^=]+)=(\d{1,14})$/.exec(part) ?? [];
      const other = peers.sessions(session.zone).find((each) => isSameTag(each.geoTag, geoTag));
      if (other === undefined) continue;
      const isDirect = other === session;
      if (!isDirect && (!isAuthenticated || isReachedDirectly(other))) continue;
      // The record's age is not added, so a peer's timer never ends more than the tolerance too early.
      const aheadMs = Number(time) - this.#clock.monotonicMs();
      this.#readings.set(other, { aheadMs, isDirect, offsetMs: this.offsetOf(other) });
    }
    this.update(session.zone);
  }

  /** Recomputes the offsets, which also change when this cluster's own clock jumps. */
  update(zone: string): void {
    for (const session of this.#options.peers.sessions(zone)) {
      const reading = this.#readings.get(session);
      if (reading === undefined) continue;
      const offsetMs = reading.aheadMs + this.#clock.monotonicMs() - this.#clock.now();
      const agreesAgain = reading.offsetMs !== 0 && Math.abs(offsetMs) <= agreementMs;
      if (!agreesAgain && Math.abs(offsetMs - reading.offsetMs) <= toleranceMs) continue;
      // Adding 0 turns -0 into 0.
      this.#readings.set(session, { ...reading, offsetMs: 1000 * Math.round(offsetMs / 1000) + 0 });
      this.emit("change", zone);
    }
  }
}

export function isReachedDirectly({ contact }: PeerSession): boolean {
  return contact.isUp && contact.via === undefined;
}
