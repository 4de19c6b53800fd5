import type { Runtime } from "@meridian/runtime";
import { AnswerMonitor } from "../../agreement/answer-monitor.ts";
import { RestartSharing } from "../../fleet/restart-sharing.ts";
import { AnnotatedIngressController } from "../../ingresses/annotated-ingress-controller.ts";
import { Instrumentation } from "../../observability/instrumentation.ts";
import type { ZonePublisher } from "../../publish/zone-publisher.ts";
import { Watchdog } from "../../replicas/watchdog.ts";
import { LocalSnapshot } from "../../snapshot/local-snapshot.ts";
import type { TaskScope } from "../../tasks/task-scope.ts";
import type { OperatorOptions } from "../options.ts";
import { createSources, type Sources } from "../sources.ts";
import { assembleDelegation, type Delegation } from "./delegation.ts";
import { assembleFleetReporting, type FleetReporting } from "./fleet.ts";
import { assembleHistory, type History } from "./history.ts";
import { assembleSigning, type Signing } from "./keys.ts";
import { assembleMigration, type Migration } from "./migration.ts";
import { assemblePublisher } from "./publish.ts";
import { assembleReconcilers, type Reconcilers } from "./reconcile.ts";
import { assembleReplicas, type Replicas } from "./replicas.ts";

/** The parts of an operator. startup.ts starts them. */
export interface OperatorParts extends Sources, Reconcilers, Replicas {
  readonly tasks: TaskScope;
  /** The leader election's own scope, so that a replica can resign and keep answering. */
  readonly election: TaskScope;
  /**
   * The scope in which every replica, leader or not, creates objects and delegates zones. It ends when shutdown begins,
   * because this replica's settings may then be outdated.
   */
  readonly provisioning: TaskScope;
  readonly snapshot: LocalSnapshot;
  readonly instrumentation: Instrumentation;
  readonly migration: Migration;
  readonly annotatedIngresses: AnnotatedIngressController;
  readonly signing: Signing;
  readonly publisher: ZonePublisher;
  readonly fleetReporting: FleetReporting;
  readonly restartSharing: RestartSharing;
  readonly history: History;
  readonly delegation: Delegation;
  readonly answerMonitor: AnswerMonitor;
  readonly watchdog: Watchdog;
}

/**
 * Builds an operator in the order in which data flows: sources → reconcile → publish. Each part receives only parts
 * that were built before it, and subscribes to their events.
 */
export function assembleOperator(
  baseRuntime: Runtime,
  options: OperatorOptions,
  tasks: TaskScope,
): OperatorParts {
  const { client, config, authority, meter } = options;

  const informerRuntime = { ...baseRuntime, detectsRestores: true };
  const snapshot = new LocalSnapshot(informerRuntime, options, tasks);
  // Every informer that is built with this runtime is part of the snapshot.
  const runtime = { ...informerRuntime, informerObserver: snapshot };

  // Sources: informer caches, peer views, keys and zones.
  const sources = createSources(runtime, options, tasks);
  const { cache, events, leadership } = sources;
  const instrumentation = new Instrumentation(runtime, config);

  // Reconcile: turn the sources into a plan for each host, and write its status.
  const migration = assembleMigration(runtime, { client, cache, tasks, events, leadership, meter });
  const annotatedIngresses = new AnnotatedIngressController(runtime, { client, cache, events, meter });
  const reconcilers = assembleReconcilers(runtime, options, {
    ...sources,
    tasks,
    instrumentation,
    gslbEvents: migration.events,
  });

  // Publish: serve and sign the planned records, and delegate the zones.
  const signing = assembleSigning(runtime, options, sources);
  const publisher = assemblePublisher(runtime, options, { ...sources, ...reconcilers, tasks, signing });
  publisher.on("served", (key) => instrumentation.convergence.served(key));
  const provisioning = tasks.child();
  const delegation = assembleDelegation(runtime, options, {
    ...sources,
    tasks,
    provisioning,
    instrumentation,
  });
  const answerMonitor = new AnswerMonitor(runtime, options, { ...sources, ...reconcilers, tasks, publisher });

  // This replica: withdraw its local targets if it hangs, and keep in step with the other replicas.
  const watchdog = new Watchdog(runtime, {
    publication: authority.lease,
    timeoutMs: config.leaseSeconds * 1000,
    progress: () => reconcilers.gslbs.progress,
    withhold: (isWithheld) => publisher.withhold(isWithheld),
  });
  const replicas = assembleReplicas(runtime, options, {
    ...sources,
    snapshot,
    tasks,
    publisher,
    answerMonitor,
  });

  const fleetReporting = assembleFleetReporting(runtime, options, {
    ...sources,
    ...reconcilers,
    ...replicas,
    tasks,
    publisher,
    nameServers: delegation.zones.nameServers,
  });

  return {
    ...sources,
    ...reconcilers,
    ...replicas,
    tasks,
    election: tasks.child(),
    provisioning,
    snapshot,
    instrumentation,
    migration,
    annotatedIngresses,
    signing,
    publisher,
    fleetReporting,
    restartSharing: new RestartSharing(runtime.clock, {
      ...sources,
      tasks,
      publisher,
      windowMs: 1000 * (config.restartWindowSeconds ?? 0),
    }),
    history: assembleHistory(runtime, options, { ...sources, ...reconcilers, tasks, publisher }),
    delegation,
    answerMonitor,
    watchdog,
  };
}
