import type { KubeClient } from "@meridian/controller";
import { endpointSliceType, seriesEventType, type SeriesEvent } from "@meridian/kube";
import { serviceNameLabel } from "../../cache/cache-transforms.ts";
import { countEndpoints } from "../../decide/health/health.ts";
import type { TimelineEntry } from "../fleet-model.ts";
import type { EndpointCounts } from "../published-explanation.ts";
import type { LocalHost } from "../local-hosts.ts";

// EndpointSlices and Events are too many to watch, so they are listed for one host at a time.

/** One host in one cluster. */
export interface HostLookup {
  readonly cluster: string;
  readonly client: KubeClient;
  readonly local: LocalHost;
  readonly deadlineMs: number;
}

const servicesMax = 20;

/** Counts the endpoints of a host's Services. Those that cannot be listed are left out. */
export async function endpointCounts({ client, local, deadlineMs }: HostLookup): Promise<EndpointCounts> {
  const counts = local.services.slice(0, servicesMax).map(async ({ namespace, name }) => {
    const selection = { namespace, labelSelector: `${serviceNameLabel}=${name}`, deadlineMs };
    const list = await client.list(endpointSliceType, selection).catch(() => undefined);
    return list === undefined ? [] : [[`${namespace}/${name}`, countEndpoints(list.items)] as const];
  });
  return new Map((await Promise.all(counts)).flat());
}

/** The Events of a host's Gslb, without the moves of its other hosts. @throws ApiError */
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
  return items
    .filter(
      ({ reason, note }) => reason !== "ClustersChanged" || note?.toLowerCase().startsWith(`${local.host} `),
    )
    .map((event) => ({
      at: eventTime(event),
      cluster,
      type: event.type === "Warning" ? "Warning" : "Normal",
      reason: event.reason ?? "",
      message: event.note ?? "",
      count: event.series?.count ?? event.deprecatedCount ?? 1,
    }));
}

/** When an Event last occurred, in a form that sorts as text. k8gb sets only the deprecated fields. */
export function eventTime({
  series,
  deprecatedLastTimestamp,
  eventTime: first,
  metadata,
}: SeriesEvent): string {
  const text = series?.lastObservedTime ?? deprecatedLastTimestamp ?? first ?? metadata.creationTimestamp;
  return new Date(Date.parse(text ?? "") || 0).toISOString();
}
