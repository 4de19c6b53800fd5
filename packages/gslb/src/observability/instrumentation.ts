import type { Authority } from "@meridian/dns";
import type { Runtime } from "@meridian/runtime";
import { backgroundClock } from "@meridian/runtime/internal";
import { budgetReadings, subLimits, type Budgets } from "../budget/budget-readings.ts";
import type { LastingDifferences } from "../agreement/lasting-differences.ts";
import { serviceKeyOf } from "../cache/cache-transforms.ts";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import type { HealthChecks } from "../checks/health-checks.ts";
import type { OutsideChecks } from "../outside/outside-checks.ts";
import type { OperatorConfig } from "../config/operator-config.ts";
import { readyEndpoints } from "../decide/health/health.ts";
import type { PlanChanges } from "../decide/cluster-change.ts";
import type { WapiCall } from "../delegation/providers/infoblox/wapi-client.ts";
import type { TrafficTracker } from "../fleet/traffic-tracker.ts";
import type { HistoryRecorder } from "../history/history-recorder.ts";
import type { TrafficMeter } from "../history/traffic-meter.ts";
import type { Peers } from "../peers/peers.ts";
import type { ZonePublisher } from "../publish/zone-publisher.ts";
import type { GslbController } from "../reconcile/gslb-controller.ts";
import type { GslbObserver } from "../reconcile/gslb-observer.ts";
import type { ApiContact } from "../replicas/api-contact.ts";
import type { Leadership } from "../replicas/leadership.ts";
import type { ReplicaSurvey } from "../replicas/replica-survey.ts";
import type { Watchdog } from "../replicas/watchdog.ts";
import { FanOut } from "../reconcile/fan-out.ts";
import type { RejectedWrites } from "../state/cluster-state.ts";
import { ConvergenceTimer } from "./convergence-timer.ts";
import { DelegationCounters } from "./delegation-counters.ts";
import { GslbCounters } from "./gslb-counters.ts";
import { GslbLog } from "./gslb-log.ts";
import type { BalancerReadings, PeerReading } from "./metric-sources.ts";

export interface ObservedParts extends Budgets {
  readonly config: Pick<OperatorConfig, "geoTag" | "podNamespace">;
  readonly gslbs: Pick<GslbController, "plans">;
  readonly checks: Pick<HealthChecks, "counts">;
  readonly outside?: Pick<OutsideChecks, "witnesses">;
  readonly tasks?: { readonly failures: ReadonlyMap<string, number> };
  readonly peers: Peers;
  readonly fleet: Pick<TrafficTracker, "zones" | "of">;
  readonly differences: Pick<LastingDifferences, "zones">;
  readonly publisher: Pick<ZonePublisher, "challenges" | "refusedNames">;
  readonly zones: () => readonly string[];
  readonly watchdog: Pick<Watchdog, "isWithheld">;
  readonly leadership: Pick<Leadership, "isLeading">;
  readonly apiContact?: Pick<ApiContact, "state">;
  readonly replicaSurvey?: Pick<ReplicaSurvey, "faults">;
  readonly cache?: Pick<ClusterCache, "budget" | "missingCrds">;
  readonly rejectedWrites?: (() => readonly RejectedWrites[]) | undefined;
  readonly history?: {
    readonly recorder: Pick<HistoryRecorder, "removed">;
    readonly meter: Pick<TrafficMeter, "totals">;
  };
  readonly authority?: Pick<Authority, "isMuted">;
}

/** Collects the operator's metrics and logs its decisions. */
export class Instrumentation implements GslbObserver {
  readonly delegations: DelegationCounters;
  readonly convergence: ConvergenceTimer;
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #counters = new GslbCounters();
  readonly #log: GslbLog;
  #onWapiCall: (call: WapiCall) => void = () => {};

  constructor(runtime: Pick<Runtime, "clock" | "log">, { geoTag }: Pick<OperatorConfig, "geoTag">) {
    this.#runtime = runtime;
    this.delegations = new DelegationCounters(runtime.log);
    this.convergence = new ConvergenceTimer(runtime.clock);
    this.#log = new GslbLog(runtime.log, geoTag);
  }

  onReconciled(key: string, changes: PlanChanges): void {
    this.#counters.onReconciled(key, changes);
    this.#log.onReconciled(key, changes);
    this.convergence.decided(key, changes.hasNewRecords);
  }

  onAnswered(key: string): void {
    this.convergence.decided(key, true);
  }

  onFailure(key: string): void {
    this.#counters.onFailure(key);
  }

  onDeleted(key: string): void {
    this.#counters.onDeleted(key);
    this.convergence.forget(key);
  }

  readonly onWapiCall = (call: WapiCall): void => this.#onWapiCall(call);

  /** Starts timing convergence after EndpointSlice changes, for the Gslbs that depend on them. */
  watch(cache: Pick<ClusterCache, "slices">, gslbs: Pick<GslbController, "index">): void {
    const begin = new FanOut((key) => this.convergence.begin(key, "endpoints"));
    cache.slices.addHandler({
      onUpdate: (old, slice) => {
        if (readyEndpoints(old) === readyEndpoints(slice)) return;
        for (const service of serviceKeyOf(slice) ?? []) begin.add([gslbs.index.ofService(service)], "");
      },
    });
  }

  readings(parts: ObservedParts): BalancerReadings {
    const { config, peers, fleet, zones } = parts;
    const { clock } = this.#runtime;
    const counters = this.#counters;
    const { delegations, convergence } = this;
    return {
      geoTag: config.geoTag,
      namespace: config.podNamespace,
      get plans() {
        return parts.gslbs.plans;
      },
      get counts() {
        return counters.counts;
      },
      get delegations() {
        return delegations.of(zones());
      },
      get peers() {
        const nowMs = clock.monotonicMs();
        return zones().flatMap((zone) =>
          peers.sessions(zone).map((session) => ({
            ...readingOf(session, nowMs),
            isFlapping: fleet.of(zone).flapping.includes(session.geoTag),
          })),
        );
      },
      taskFailures: parts.tasks?.failures ?? [],
      get probes() {
        return parts.checks.counts;
      },
      get witnesses() {
        return parts.outside?.witnesses ?? [];
      },
      get drains() {
        return [...fleet.zones].map(([zone, { active }]) => [zone, active] as const);
      },
      get differences() {
        return [...parts.differences.zones].map(([zone, { summary }]) => [zone, summary] as const);
      },
      get refusedNames() {
        return parts.publisher.refusedNames;
      },
      get challenges() {
        return parts.publisher.challenges;
      },
      get isVouching() {
        return !parts.watchdog.isWithheld;
      },
      get hasLostApiServer() {
        return (parts.apiContact?.state.lostSeconds ?? 0) > 0;
      },
      get replicaFaults() {
        return parts.replicaSurvey?.faults ?? [];
      },
      get budgets() {
        return budgetReadings(parts);
      },
      get subLimits() {
        return subLimits(parts);
      },
      get missingCrds() {
        return parts.cache?.missingCrds ?? [];
      },
      get rejectedWrites() {
        return parts.rejectedWrites?.() ?? [];
      },
      get removedHosts() {
        return parts.history?.recorder.removed ?? [];
      },
      get answers() {
        return parts.history?.meter.totals ?? [];
      },
      get isMuted() {
        return parts.authority?.isMuted === true;
      },
      get isLeading() {
        return parts.leadership.isLeading;
      },
      pause: () => backgroundClock(clock).sleep(0),
      onConverged: (listener) => (convergence.listener = listener),
      onWapiCall: (listener) => (this.#onWapiCall = listener),
    };
  }
}

function readingOf(session: ReturnType<Peers["sessions"]>[number], nowMs: number): PeerReading {
  const { lastResponseAtMs, ...contact } = session.contact;
  return {
    zone: session.zone,
    geoTag: session.geoTag,
    ...contact,
    serial: session.transferredView.serial,
    viewBytes: session.transferredView.bytes,
    isOversized: session.isOversized,
    heartbeat: session.heartbeat,
    ageSeconds: lastResponseAtMs === undefined ? undefined : (nowMs - lastResponseAtMs) / 1000,
  };
}
