import type { KubeClient } from "@meridian/controller";
import { endpointSliceType } from "@meridian/kube";
import { serviceNameLabel } from "../../src/cache/cache-transforms.ts";
import { countEndpoints } from "../../src/decide/health/health.ts";
import type { LocalHost } from "../local-hosts.ts";
import type { EndpointCounts } from "../published-explanation.ts";

/** One host in one cluster. EndpointSlices and Events are too many to watch, so they are listed per host. */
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
