import type { EventRecorder } from "@meridian/controller";
import type { Clock } from "@meridian/runtime";
import { omitUndefined } from "../resources/omit-undefined.ts";
import { fleetStateName } from "../state/cluster-state.ts";

export interface PermissionEventsOptions {
  readonly namespace: string;
  readonly events: Pick<EventRecorder, "record">;
  /** The missing permissions that the cluster's state cannot show, because it is not being published. */
  readonly unpublished: () => readonly string[];
  /** The version of the ConfigMap that could not be replaced. Readers ignore the Event once there is another. */
  readonly resourceVersion: () => string | undefined;
}

/** The reason of the Event. It is about the ConfigMap `meridian-fleet-state`. */
export const missingPermissionsReason = "MissingPermissions";

/** Longer than an API server takes to load its roles, during which it denies everything. */
const intervalMs = 3_000;
/** Events expire, by default after an hour. */
const repeatMs = 600_000;

/** Records an Event while missing permissions keep the operator from starting, or from writing its ConfigMap. */
export async function reportMissingPermissions(
  clock: Pick<Clock, "sleep" | "monotonicMs">,
  { namespace, events, unpublished, resourceVersion }: PermissionEventsOptions,
  signal: AbortSignal,
): Promise<void> {
  let last = { list: "", atMs: 0 };
  for (;;) {
    await clock.sleep(intervalMs, signal);
    const list = unpublished().join(", ");
    const nowMs = clock.monotonicMs();
    if (list === last.list && nowMs < last.atMs + repeatMs) continue;
    last = { list, atMs: nowMs };
    if (list === "") continue;
    const metadata = {
      namespace,
      name: fleetStateName,
      ...omitUndefined({ resourceVersion: resourceVersion() }),
    };
    events.record(
      { apiVersion: "v1", kind: "ConfigMap", metadata },
      { type: "Warning", reason: missingPermissionsReason, message: `missing RBAC permissions: ${list}` },
    );
  }
}
