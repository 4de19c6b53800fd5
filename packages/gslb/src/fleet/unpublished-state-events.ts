import type { EventNote, EventRecorder } from "@meridian/controller";
import type { Clock } from "@meridian/runtime";
import { omitUndefined } from "../resources/omit-undefined.ts";
import { fleetStateName, type RejectedWrites } from "../state/cluster-state.ts";
import { rejectedWritesText } from "../status/rejected-writes.ts";
import type { FleetStateStore } from "./fleet-state-store.ts";

export interface UnpublishedStateOptions {
  readonly namespace: string;
  readonly events: Pick<EventRecorder, "record">;
  readonly store: Pick<FleetStateStore, "isFailing" | "resourceVersion">;
  /** Whether the operator has started to publish its state. */
  readonly isStarted: () => boolean;
  readonly missingPermissions?: (() => readonly string[]) | undefined;
  readonly rejectedWrites?: (() => readonly RejectedWrites[]) | undefined;
}

/** Longer than an API server takes to load its roles, during which it denies everything. */
const intervalMs = 3_000;
/** Events expire, by default after an hour. */
const repeatMs = 600_000;

/** Records an Event on the ConfigMap `meridian-fleet-state` while RBAC or admission control keeps the operator from starting or from writing it. */
export async function reportUnpublishedState(
  clock: Pick<Clock, "sleep" | "monotonicMs">,
  options: UnpublishedStateOptions,
  signal: AbortSignal,
): Promise<void> {
  const { namespace, events, store, isStarted } = options;
  let last = { key: "", atMs: 0 };
  for (;;) {
    await clock.sleep(intervalMs, signal);
    const note = isStarted() && !store.isFailing ? undefined : causeOf(options);
    if (note === undefined) continue;
    // Readers ignore the Event once this version of the ConfigMap has been replaced.
    const resourceVersion = store.isFailing ? store.resourceVersion : undefined;
    const key = `${resourceVersion} ${note.message}`;
    const nowMs = clock.monotonicMs();
    if (key === last.key && nowMs < last.atMs + repeatMs) continue;
    last = { key, atMs: nowMs };
    const metadata = { namespace, name: fleetStateName, ...omitUndefined({ resourceVersion }) };
    // The action keeps the Event out of the series of an earlier failure, which has an older version.
    const action = resourceVersion === undefined ? "Publish" : `ReplaceVersion${resourceVersion}`;
    events.record({ apiVersion: "v1", kind: "ConfigMap", metadata }, { ...note, action });
  }
}

function causeOf({ missingPermissions, rejectedWrites }: UnpublishedStateOptions): EventNote | undefined {
  const missing = missingPermissions?.().join(", ") ?? "";
  if (missing !== "")
    return { type: "Warning", reason: "MissingPermissions", message: `missing RBAC permissions: ${missing}` };
  const rejected = rejectedWrites?.().find(({ resource }) => resource === "configmaps");
  return rejected && { type: "Warning", reason: "WritesRejected", message: rejectedWritesText(rejected) };
}
