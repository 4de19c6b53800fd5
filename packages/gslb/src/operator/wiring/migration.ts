import { EventRecorder, type ControllerMeter, type KubeClient } from "@meridian/controller";
import type { Runtime } from "@meridian/runtime";
import type { ClusterCache } from "../../cache/cluster-cache.ts";
import { LegacyMigrationController } from "../../migration/migration-controller.ts";
import type { Leadership } from "../../replicas/leadership.ts";
import { isLegacy } from "../../resources/legacy-gslb.ts";
import type { TaskScope } from "../../tasks/task-scope.ts";

interface MigrationOptions {
  readonly client: KubeClient;
  readonly cache: ClusterCache;
  readonly tasks: TaskScope;
  readonly leadership: Leadership;
  /** Records events on `k8gb.io` Gslbs. */
  readonly events: Pick<EventRecorder, "record">;
  readonly meter: ControllerMeter | undefined;
}

/** Support for Gslbs of the legacy API group, `k8gb.absa.oss`. */
export interface Migration {
  /** Records events on Gslbs of either group, using k8gb's component name for legacy ones. */
  readonly events: Pick<EventRecorder, "record">;
  start(): void;
}

/** Builds the migration controller and its event recorders. Nothing runs before `start`. */
export function assembleMigration(runtime: Runtime, options: MigrationOptions): Migration {
  const { client, cache, tasks, leadership, events, meter } = options;
  const legacyEvents = new EventRecorder(runtime, { client, component: "legacy-gslb-controller" });
  const migrationEvents = new EventRecorder(runtime, { client, component: "legacy-gslb-migrator" });
  const migration = new LegacyMigrationController(runtime, {
    client,
    cache,
    events: migrationEvents,
    isLeader: () => leadership.isLeading,
    meter,
  });
  leadership.on("elected", () => migration.enqueueAll());
  return {
    events: { record: (about, note) => (isLegacy(about) ? legacyEvents : events).record(about, note) },
    start() {
      for (const recorder of [legacyEvents, migrationEvents])
        tasks.start("events of legacy Gslbs", (signal) => recorder.run(signal));
      migration.start();
      tasks.start("migration of legacy Gslbs", (signal) => migration.controller.run(signal));
    },
  };
}
