import type { Runtime } from "@meridian/runtime";
import type { NameServerTracker } from "../../delegation/name-server-tracker.ts";
import { exchangeClocks } from "../../fleet/clock-exchange.ts";
import { DrainEvents } from "../../fleet/drain-events.ts";
import { logFlapping } from "../../fleet/flapping-log.ts";
import { FleetStateStore } from "../../fleet/fleet-state-store.ts";
import { ReportPublisher } from "../../fleet/report-publisher.ts";
import { reportUnpublishedState } from "../../fleet/unpublished-state-events.ts";
import type { ZonePublisher } from "../../publish/zone-publisher.ts";
import type { GslbController } from "../../reconcile/gslb-controller.ts";
import type { ReplicaSurvey } from "../../replicas/replica-survey.ts";
import { withFaultTimes } from "../../state/fault-times.ts";
import type { TaskScope } from "../../tasks/task-scope.ts";
import { describeCluster } from "../describe-cluster.ts";
import type { OperatorOptions } from "../options.ts";
import type { Sources } from "../sources.ts";

/** The consumers of the fleet's status, other than the reconcilers. */
export interface FleetReporting {
  readonly store: FleetStateStore;
  /**
   * Resolves when peers have reported whether this cluster was down, or at once if no Gslb has a failback delay. Call it
   * after the first reconciles.
   */
  ownOutageKnown(signal: AbortSignal): Promise<void>;
  /** Starts to report the faults that keep the state from being published. Call it first. */
  watchPublishing(): void;
  /** Starts to persist the status and to report drains. Call it once the zones and keys are loaded. */
  start(): void;
}

interface Inputs extends Sources {
  readonly tasks: TaskScope;
  readonly gslbs: GslbController;
  readonly publisher: ZonePublisher;
  readonly nameServers: NameServerTracker;
  readonly replicaSurvey: Pick<ReplicaSurvey, "faults">;
}

const refusedSecretsMax = 10;

/** Builds the parts that pass the fleet's status on to peers, the API server and the log. */
export function assembleFleetReporting(
  runtime: Runtime,
  options: OperatorOptions,
  inputs: Inputs,
): FleetReporting {
  const { client, config, missingPermissions, rejectedWrites } = options;
  const { fleet, reports, peers, gslbs, events, leadership, tasks } = inputs;
  const { geoTag, podNamespace: namespace } = config;
  new ReportPublisher(inputs);
  let loggedCrds: readonly string[] = [];
  const store = new FleetStateStore(runtime, {
    ...inputs,
    client,
    namespace,
    geoTag,
    describe(before) {
      const replicaFaults =
        inputs.replicaSurvey.faults ?? (config.leaderElection ? before?.replicaFaults : undefined) ?? [];
      const { missingCrds } = inputs.cache;
      if (missingCrds.join() !== loggedCrds.join() && missingCrds.length > 0)
        runtime.log.error('CRDs have been deleted; restore them with "meridian crds | kubectl apply -f -"', {
          missingCrds,
        });
      loggedCrds = missingCrds;
      const rejected = rejectedWrites?.() ?? [];
      const refusedSecrets = inputs.keys.refused.slice(0, refusedSecretsMax);
      const state = {
        ...describeCluster(options, inputs, before),
        ...(replicaFaults.length > 0 && { replicaFaults }),
        ...(config.witnesses && { witnesses: inputs.outside.witnesses }),
        ...(missingCrds.length > 0 && { missingCrds }),
        ...(refusedSecrets.length > 0 && { refusedSecrets }),
        ...(rejected.length > 0 && { rejectedWrites: rejected }),
      };
      return withFaultTimes(state, before, runtime.clock.now());
    },
  });
  let isStarted = false;
  // The zone also has the hosts that only peers declare.
  const isKnownHost = (host: string): boolean =>
    gslbs.claims.holder(host) !== undefined ||
    (inputs.publisher.zoneOf(host)?.recordSetsOf(host).length ?? 0) > 0;
  const drainEvents = new DrainEvents({ fleet, events, isKnownHost, log: runtime.log });
  const report = (): void => {
    drainEvents.log();
    if (leadership.isLeading) drainEvents.record();
  };

  logFlapping(fleet, runtime.log);

  return {
    store,
    async ownOutageKnown(signal) {
      const sessions = [...fleet.zones.keys()].flatMap((zone) => peers.sessions(zone));
      if (inputs.hostStates.longestDelaySeconds > 0) await reports.received(sessions, signal);
    },
    watchPublishing() {
      if (missingPermissions === undefined && rejectedWrites === undefined) return;
      const parts = { namespace, events, store, missingPermissions, rejectedWrites };
      tasks.start("report unpublished state", (signal) =>
        reportUnpublishedState(runtime.clock, { ...parts, isStarted: () => isStarted }, signal),
      );
    },
    start() {
      isStarted = true;
      reports.finishRestore();
      tasks.start("persist fleet state", (signal) => store.run(signal));
      tasks.startLoop("exchange clocks", runtime.clock, (signal) =>
        exchangeClocks(runtime.clock, inputs, signal),
      );
      tasks.start("watch fleet state", (signal) => store.watch(signal));
      fleet.on("refresh", report);
      leadership.on("elected", report);
      report();
    },
  };
}
