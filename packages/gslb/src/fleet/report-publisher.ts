import type { Clock } from "@meridian/runtime";
import type { PeerSession } from "../peers/peer-session.ts";
import type { Peers } from "../peers/peers.ts";
import type { ZonePublisher } from "../publish/zone-publisher.ts";
import type { GslbController } from "../reconcile/gslb-controller.ts";
import type { ServedZones } from "../delegation/served-zones.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { reportLabel, reportRecords, type ReportedOutage } from "./cluster-report.ts";
import type { FleetStatus } from "./fleet-status.ts";
import { WallClockTimer } from "./wall-clock-timer.ts";

export interface ReportPublisherOptions {
  readonly fleet: FleetStatus;
  readonly peers: Peers;
  readonly servedZones: ServedZones;
  readonly gslbs: GslbController;
  readonly publisher: Pick<ZonePublisher, "setMetadata" | "setLive">;
  readonly tasks: TaskScope;
}

interface Outage extends ReportedOutage {
  /** When it starts to count, in wall-clock milliseconds. */
  readonly start: number;
}

/** A polled peer is marked down whenever one host's query fails. That is an outage only if it lasts this long. */
const polledOutageMsMin = 3_000;

/**
 * Publishes this cluster's report in each zone's view. A peer's outage is reported only until the longest local failback
 * delay has passed, so without such a delay, an outage causes no new serial.
 */
export class ReportPublisher {
  readonly #clock: Clock;
  readonly #options: ReportPublisherOptions;
  readonly #expiry: WallClockTimer;
  /** The failback delay in seconds of each Gslb that has one. */
  readonly #delays = new Map<string, number>();
  #longestDelaySeconds = 0;
  /** Each peer's latest outage, and the one before it while the latest lasts. */
  readonly #outages = new WeakMap<PeerSession, readonly Outage[]>();
  /** The last report of each zone, as text. */
  readonly #published = new Map<string, string>();

  constructor(clock: Clock, options: ReportPublisherOptions) {
    this.#clock = clock;
    this.#options = options;
    const { fleet, peers, servedZones, gslbs, tasks } = options;
    this.#expiry = new WallClockTimer(clock, tasks.signal, () => this.#publish());
    fleet.on("refresh", () => this.#publish());
    peers.on("reachabilityChange", (session) => this.#observe(session));
    servedZones.on("remove", () => this.#published.clear());
    gslbs.on("records", (key) =>
      this.#setDelay(key, gslbs.plans.get(key)?.plan.policy.policy?.failbackDelaySeconds),
    );
  }

  /** The Gslbs that have a failback delay. */
  get delayedGslbs(): readonly string[] {
    return [...this.#delays.keys()];
  }

  /** A peer that has never responded causes no event, and so no outage. */
  #observe(session: PeerSession): void {
    const { geoTag, contact } = session;
    const now = this.#clock.now();
    const [last, previous] = this.#outages.get(session) ?? [];
    if (!contact.isUp) {
      const start = now + (contact.mode === "questions" ? polledOutageMsMin : 0);
      this.#outages.set(session, [{ geoTag, start }, ...(last ? [last] : [])]);
    } else if (last !== undefined) {
      const ended = last.start <= now ? { ...last, end: now } : previous;
      this.#outages.set(session, ended ? [ended] : []);
    }
    this.#publish();
  }

  #setDelay(key: string, seconds: number | undefined): void {
    const before = this.#delays.get(key);
    if (seconds === before) return;
    if (seconds === undefined) this.#delays.delete(key);
    else this.#delays.set(key, seconds);
    const candidates =
      before === this.#longestDelaySeconds
        ? [...this.#delays.values()]
        : [this.#longestDelaySeconds, seconds ?? 0];
    const longest = candidates.reduce((a, b) => Math.max(a, b), 0);
    if (longest === this.#longestDelaySeconds) return;
    this.#longestDelaySeconds = longest;
    this.#publish();
  }

  #publish(): void {
    const { fleet, peers, publisher } = this.#options;
    const now = this.#clock.now();
    const delayMs = this.#longestDelaySeconds * 1000;
    const expiryOf = ({ end = Infinity }: ReportedOutage): number => end + delayMs;
    const expiries: number[] = [];
    for (const [zone, { reported: drains }] of fleet.zones) {
      const known = peers
        .sessions(zone)
        .flatMap((session) => this.#outages.get(session) ?? [])
        .filter((outage) => delayMs > 0 && expiryOf(outage) > now);
      const outages = known.filter(({ start }) => start <= now);
      expiries.push(...known.map((outage) => (outage.start > now ? outage.start : expiryOf(outage))));
      const records = reportRecords({ drains, outages });
      if (records.join() === this.#published.get(zone)) continue;
      publisher.setLive(zone, "", records);
      // A zone's members can change before it has a view. Another refresh follows once it has one.
      if (publisher.setMetadata(zone, reportLabel, records)) this.#published.set(zone, records.join());
    }
    this.#expiry.set(expiries);
  }
}
