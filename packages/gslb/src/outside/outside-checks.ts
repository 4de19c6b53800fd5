import { EventEmitter } from "node:events";
import type { DnsClient, RequestInterceptor, ZoneTransferClient } from "@meridian/dns";
import { formatEndpoint, Wakeup, type Endpoint, type Runtime } from "@meridian/runtime";
import type { HealthChecks } from "../checks/health-checks.ts";
import type { HostObservations } from "../decide/health/outside-verdicts.ts";
import type { HostPlan } from "../decide/host-plan.ts";
import { canonicalName } from "../names/dns-name.ts";
import type { Peers } from "../peers/peers.ts";
import { witnessName } from "../peers/relay/relay-protocol.ts";
import type { WitnessState } from "../state/cluster-state.ts";
import type { Steps } from "../tasks/steps.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { reportDecoder, type DecodeReport } from "./decode-report.ts";
import type { ObserverReport } from "./observer-report.ts";
import { OwnCandidates } from "./own-candidates.ts";
import { reportServer } from "./report-server.ts";
import {
  pollIntervalsMs,
  ZoneObserver,
  type Counterpart,
  type ZoneObserverOptions,
} from "./zone-observer.ts";

export interface OutsideChecksOptions {
  /** This cluster's geo tag. */
  readonly self: string;
  readonly isWitness: boolean;
  readonly zones: () => readonly string[];
  readonly peers: Pick<Peers, "key" | "sessions">;
  readonly witnesses: readonly Endpoint[];
  /** Probes the peers' addresses. */
  readonly checks: HealthChecks;
  readonly dnsClient: Pick<DnsClient, "query">;
  /** Without it, no report is read. */
  readonly transfers: Pick<ZoneTransferClient, "fetchZone"> | undefined;
  readonly deadlineMs: number;
  /** Whether the watchdog has expired, so that the report may be stale. */
  readonly isWithheld: () => boolean;
  /** Default: memory is not limited. */
  readonly budgets?: ZoneObserverOptions["budgets"];
  readonly tasks: TaskScope;
}

/** After a start, the observers need up to two idle polls to report on this cluster again. */
const settleMs = 3 * pollIntervalsMs.idle;

/**
 * Has this cluster's addresses probed by peers and witnesses, and probes the peers' in return. It sends nothing unless
 * checks are enabled, a Gslb asks for outside checks or there is a witness.
 */
export class OutsideChecks extends EventEmitter<{ change: [host: string] }> {
  /** For `Authority.onSignedQuery`. */
  readonly intercept: RequestInterceptor;
  readonly #runtime: Pick<Runtime, "clock" | "random" | "log">;
  readonly #options: OutsideChecksOptions;
  readonly #zones = new Map<string, ZoneObserver>();
  readonly #candidates = new OwnCandidates((host) => this.emit("change", host));
  readonly #wakeup = new Wakeup();
  readonly #decode: DecodeReport;
  #process: string | undefined;
  #isRunning = false;
  /** Whether the observers have had time to report since polling began. Until then, the stored verdicts hold. */
  #isSettled = false;

  constructor(runtime: Pick<Runtime, "clock" | "random" | "log">, options: OutsideChecksOptions) {
    super();
    this.#runtime = runtime;
    this.#options = options;
    this.#decode = reportDecoder(runtime.clock, options.self);
    this.intercept = reportServer(runtime.clock, (zone) => this.#reportOf(zone));
  }

  get witnesses(): readonly WitnessState[] {
    return this.#options.witnesses.map((server) => {
      const failure = [...this.#zones.values()]
        .map((zone) => zone.failureOf(witnessName(server)))
        .find(Boolean);
      return { server: formatEndpoint(server), ...(failure !== undefined && { failure }) };
    });
  }

  /** Offers those of a Gslb's hosts that ask for outside checks. */
  *setInSteps(key: string, hosts: readonly Pick<HostPlan, "host" | "zone" | "check">[]): Steps {
    if (yield* this.#candidates.setInSteps(key, hosts)) this.#wakeup.wake();
  }

  of(name: string, zone: string): HostObservations {
    const host = canonicalName(name);
    const table = this.#zones.get(canonicalName(zone))?.table;
    const isOverLimit = this.#candidates.isOverLimit(host, canonicalName(zone));
    return {
      of: (geoTag, address) => {
        if (isOverLimit) return [];
        return this.#isSettled ? (table?.of(geoTag, host, address) ?? []) : undefined;
      },
      isReportedFailing: (geoTag, address) => table?.isReportedFailing(geoTag, host, address) === true,
    };
  }

  /** Call it once the Gslbs have been planned, so that the first report is complete. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock } = this.#runtime;
    const { checks, witnesses, isWitness } = this.#options;
    // Even a witness that only relays must report which clusters it reaches.
    const isNeeded = (): boolean =>
      isWitness || checks.isEnabled || witnesses.length > 0 || !this.#candidates.isEmpty;
    this.#isRunning = true;
    for (;;) {
      while (!isNeeded()) {
        await this.#wakeup.wait(signal);
        signal.throwIfAborted();
      }
      const startMs = clock.monotonicMs();
      while (isNeeded()) {
        this.#poll();
        if (!this.#isSettled && clock.monotonicMs() - startMs >= settleMs) this.#settle();
        await clock.sleep(pollIntervalsMs.active, signal);
      }
      this.#isSettled = false;
      this.#closeZones(() => true);
    }
  }

  #poll(): void {
    const zones = this.#options.zones().map(canonicalName);
    this.#closeZones((zone) => !zones.includes(zone));
    for (const zone of zones) {
      const observer = this.#observerOf(zone);
      const update = (): void => observer?.update(this.#candidates.of(zone));
      observer?.poll(this.#counterparts(zone), this.#options.peers.key, update);
      update();
    }
  }

  #settle(): void {
    this.#isSettled = true;
    for (const host of this.#candidates.hosts()) this.emit("change", host);
  }

  #counterparts(zone: string): readonly Counterpart[] {
    const { peers, witnesses } = this.#options;
    return [
      ...peers.sessions(zone).map(({ geoTag, contact, sharedKey, notifyServers, heartbeat }) => ({
        name: geoTag,
        isWitness: false,
        // A peer behind a cut link is not probed, so that the cut moves no traffic.
        servers: contact.isUp && contact.via === undefined && sharedKey !== undefined ? notifyServers : [],
        isRestarting: heartbeat?.status === "restarting",
      })),
      ...witnesses.map((server) => ({
        name: witnessName(server),
        isWitness: true,
        servers: [server],
        isRestarting: false,
      })),
    ];
  }

  #reportOf(zone: string): ObserverReport | undefined {
    const { zones, isWithheld } = this.#options;
    const isServed = this.#isRunning && !isWithheld() && zones().some((each) => canonicalName(each) === zone);
    return isServed ? this.#observerOf(zone)?.report : undefined;
  }

  #observerOf(zone: string): ZoneObserver | undefined {
    const { clock, random, log } = this.#runtime;
    const { transfers } = this.#options;
    if (transfers === undefined) return undefined;
    const process = (this.#process ??= random.uint32().toString(36));
    const onChange = (host: string): void => void this.emit("change", host);
    return this.#zones.getOrInsertComputed(
      zone,
      () =>
        new ZoneObserver(zone, {
          ...this.#options,
          clock,
          log,
          transfers,
          process,
          onChange,
          decode: this.#decode,
        }),
    );
  }

  #closeZones(isUnused: (zone: string) => boolean): void {
    for (const [zone, observer] of this.#zones) {
      if (!isUnused(zone)) continue;
      observer.close();
      this.#zones.delete(zone);
    }
  }
}
