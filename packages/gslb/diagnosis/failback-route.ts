import type { ClusterFacts } from "./cluster-facts.ts";

/** How a failback request reaches one waiting cluster. */
export interface FailbackRoute {
  /** The cluster that stores the request. Absent if the delay cannot be ended. */
  readonly storeIn?: string;
  readonly warning?: string;
}

/** Whether a cluster is known to run k8gb, or a version without failback requests. */
export function ignoresFailbacks(name: string, clusters: readonly ClusterFacts[]): boolean {
  const own = clusters.find((each) => each.name === name);
  // A cluster that was read knows best, because its peers may not have seen its upgrade yet.
  const witnesses = own?.state === "reachable" && own.published !== undefined ? [own] : clusters;
  return own?.detail === "basic" || witnesses.some(({ withoutFailbacks }) => withoutFailbacks.includes(name));
}

/** The clusters that can store a request and would pass it on, those with a running operator first. */
export function failbackStores(clusters: readonly ClusterFacts[]): readonly ClusterFacts[] {
  return clusters
    .filter(({ name, isConnected }) => isConnected && !ignoresFailbacks(name, clusters))
    .sort((a, b) => Number(b.state === "reachable") - Number(a.state === "reachable"));
}

/** Chooses the waiting cluster itself, or else a peer whose requests it accepts. */
export function failbackRoute(waiting: string, clusters: readonly ClusterFacts[]): FailbackRoute {
  const stores = failbackStores(clusters);
  if (stores.some(({ name }) => name === waiting)) return { storeIn: waiting };
  // The peers of such a cluster time its delay themselves.
  if (ignoresFailbacks(waiting, clusters)) return stores[0] === undefined ? {} : { storeIn: stores[0].name };
  const hasPeerKey = clusters.find(({ name }) => name === waiting)?.published?.hasPeerKey;
  const routes = stores.map((store) => routeThrough(store, waiting, hasPeerKey));
  return (
    routes.find(({ warning }) => warning === undefined) ??
    routes.find(({ storeIn }) => storeIn !== undefined) ??
    routes[0] ??
    {}
  );
}

/** @param hasPeerKey whether the waiting cluster has a key, if that is known */
function routeThrough(
  { name, published }: ClusterFacts,
  waiting: string,
  hasPeerKey: boolean | undefined,
): FailbackRoute {
  const { authentication = "unknown" } =
    published?.zones.flatMap(({ peers }) => peers).find(({ geoTag }) => geoTag === waiting) ?? {};
  // A cluster without a key responds with BADKEY, and accepts every peer's requests.
  const isKeyless = hasPeerKey === undefined ? authentication === "BADKEY" : !hasPeerKey;
  if (isKeyless || authentication === "authenticated") return { storeIn: name };
  const fix = `use the --context of ${waiting}`;
  if (authentication !== "unknown")
    return {
      warning: `${waiting} ignores a request from ${name}, because they do not authenticate with the same peer key (TSIG ${authentication}); ${fix}`,
    };
  if (hasPeerKey === true && published?.hasPeerKey === false)
    return { warning: `${waiting} ignores a request from ${name}, which has no peer key; ${fix}` };
  return {
    storeIn: name,
    warning: `${waiting} ignores a request from ${name} if it has a peer key that ${name} lacks; in that case, ${fix}`,
  };
}
