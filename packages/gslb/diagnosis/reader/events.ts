import type { KubeClient, RequestOptions } from "@meridian/controller";
import { seriesEventType, type SeriesEvent } from "@meridian/kube";
import { fleetStateName } from "../../src/state/cluster-state.ts";
import { clusterChangeIn } from "../../src/text/stored-messages.ts";
import type { TimelineEntry } from "../fleet-model.ts";
import type { HostLookup } from "./host-lookups.ts";

/** The Events of a host's Gslb, except `ClustersChanged` for its other hosts. @throws ApiError */
export async function hostEvents({
  cluster,
  client,
  local,
  deadlineMs,
}: HostLookup): Promise<readonly TimelineEntry[]> {
  if (local.gslb === undefined) return [];
  const { namespace, name } = local.gslb;
  const fieldSelector = `regarding.kind=Gslb,regarding.name=${name}`;
  const { items } = await client.list(seriesEventType, { namespace, fieldSelector, deadlineMs });
  // Last written first, which orders Events of the same millisecond. Their names end randomly.
  return items
    .toSorted((a, b) => Number(b.metadata.resourceVersion) - Number(a.metadata.resourceVersion) || 0)
    .map((event): TimelineEntry => ({
      at: eventTime(event),
      cluster,
      type: event.type === "Warning" ? "Warning" : "Normal",
      reason: event.reason ?? "",
      message: event.note ?? "",
      count: event.series?.count ?? event.deprecatedCount ?? 1,
      ...(event.reason === "ClustersChanged" && { change: clusterChangeIn(event.note ?? "") }),
    }))
    .filter(({ change }) => change === undefined || change.host === local.host);
}

/** The operator's newest Event about why it cannot publish its state. `undefined` if there is none, or if the list fails. */
export async function newestStateEvent(
  client: KubeClient,
  options: RequestOptions & { readonly namespace: string | undefined },
): Promise<SeriesEvent | undefined> {
  const fieldSelector = `regarding.kind=ConfigMap,regarding.name=${fleetStateName}`;
  const list = await client.list(seriesEventType, { ...options, fieldSelector }).catch(() => undefined);
  return list?.items
    .filter(({ reason }) => reason === "MissingPermissions" || reason === "WritesRejected")
    .toSorted((a, b) => (eventTime(a) < eventTime(b) ? 1 : -1))[0];
}

/** When an Event last occurred, in a form that sorts as text. k8gb sets only the deprecated fields. */
function eventTime({ series, deprecatedLastTimestamp, eventTime: first, metadata }: SeriesEvent): string {
  const text = series?.lastObservedTime ?? deprecatedLastTimestamp ?? first ?? metadata.creationTimestamp;
  return new Date(Date.parse(text ?? "") || 0).toISOString();
}
