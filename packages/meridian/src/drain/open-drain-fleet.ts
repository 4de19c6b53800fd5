import { isApiError, type RequestOptions } from "@meridian/controller";
import type { Clock, Runtime } from "@meridian/runtime";
import { openPlayground, type OpenedCluster, type OpenedClusters } from "../clusters/open-clusters.ts";
import { operatorNamespace } from "../clusters/operator-namespace.ts";
import { MeridianError } from "../meridian-error.ts";
import type { FleetFile } from "../playground/fleet-file.ts";
import { probeApiServer } from "../playground/probe.ts";
import { readStore, type DrainFleet, type DrainStore } from "./drain-store.ts";

/** How long to wait for the other API servers once one has responded. Short, because a drain is urgent when a cluster is down. */
const graceMs = 3_000;

/** Reads the clusters' drains and runs `action`. @throws MeridianError with the remedy for a failed request */
export async function actOnDrains<T>(
  clock: Clock,
  opened: OpenedClusters,
  action: (fleet: DrainFleet) => Promise<T>,
): Promise<T> {
  try {
    return await action(
      await (opened.playground === undefined ? realFleet(clock, opened.clusters) : playgroundFleet(opened)),
    );
  } catch (error) {
    throw withRemedy(error);
  }
}

/** Reads the playground's drains for display. The clients in the result are closed. */
export async function readPlaygroundDrains(runtime: Runtime, fleet: FleetFile): Promise<DrainFleet> {
  await using opened = await openPlayground(runtime, fleet);
  return await playgroundFleet(opened);
}

/** A playground cluster's name is its geo tag. */
async function playgroundFleet({ clusters }: OpenedClusters): Promise<DrainFleet> {
  const read = clusters.map(async (cluster): Promise<readonly DrainStore[]> =>
    (await probeApiServer(cluster.client)).ok
      ? [{ ...(await storeOf(cluster, {})), geoTag: cluster.name }]
      : [],
  );
  const stores = (await Promise.all(read)).flat();
  const geoTags = clusters.map(({ name }) => name);
  return {
    stores,
    geoTags,
    unreachable: geoTags.filter((tag) => !stores.some(({ geoTag }) => geoTag === tag)),
  };
}

/** Skips a cluster whose API server is down, unless all are. Any other failure, such as a 403, is thrown. */
export async function realFleet(clock: Clock, clusters: readonly OpenedCluster[]): Promise<DrainFleet> {
  const timeout = new AbortController();
  let cancelTimer: (() => void) | undefined;
  const results = await Promise.allSettled(
    clusters.map(async (cluster) => {
      const store = await storeOf(cluster, { signal: timeout.signal });
      cancelTimer ??= clock.after(graceMs, () => timeout.abort());
      return { ...store, context: cluster.name };
    }),
  );
  cancelTimer?.();
  const read = results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
  for (const result of results) {
    if (result.status === "fulfilled" || result.reason === timeout.signal.reason) continue;
    if (read.length === 0 || !isOutage(result.reason)) throw result.reason;
  }
  // Two contexts can lead to one cluster, whose drain must not be deleted as another cluster's duplicate.
  const stores = read.filter((store) => {
    const first = read.find(({ geoTag }) => geoTag !== undefined && geoTag === store.geoTag) ?? store;
    if (first.stateUid === store.stateUid) return first === store;
    throw new MeridianError(
      "RequestFailed",
      `the contexts ${first.context} and ${store.context} are different clusters with the geo tag ${store.geoTag}; select the contexts of one fleet`,
    );
  });
  const geoTags = [...new Set(stores.flatMap(({ state }) => state?.geoTags ?? []))];
  return {
    stores,
    geoTags: geoTags.length === 0 ? undefined : geoTags,
    unreachable: clusters.filter((_, at) => results[at]?.status === "rejected").map(({ name }) => name),
  };
}

async function storeOf({ client, namespace }: OpenedCluster, request: RequestOptions): Promise<DrainStore> {
  return readStore(client, namespace ?? (await operatorNamespace(client, request)), request);
}

function isOutage(error: unknown): boolean {
  return (
    isApiError(error) && error.reason !== "CredentialUnavailable" && (error.code === 0 || error.code >= 500)
  );
}

function withRemedy(error: unknown): unknown {
  if (!isApiError(error)) return error;
  const { code, reason, namespace, message } = error;
  let remedy = "try again";
  if (code === 403)
    remedy = `you need get, list, create, update and delete on ConfigMaps in the namespace ${namespace}; docs/drain.md has the Role`;
  else if (code === 401 || reason === "CredentialUnavailable")
    remedy = "log in again, or check the kubeconfig's credentials";
  else if (code === 404) remedy = "check --namespace";
  else if (isOutage(error))
    remedy =
      "check the kubeconfig and the network; if this API server is down, use the --context of another cluster that has the peer key";
  return new MeridianError("RequestFailed", `${message}; ${remedy}`, { cause: error });
}
