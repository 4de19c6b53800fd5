import { isSameTag } from "../../decide/geo-tag.ts";
import { unreadCluster, type FleetFacts } from "../cluster-facts.ts";
import type { Problem, ReadState } from "../fleet-model.ts";
import { knownServers } from "../known-servers.ts";
import { groupBy } from "../group-by.ts";
import { matchContexts } from "../match-contexts.ts";
import type { ClusterWatch } from "./cluster-watch.ts";
import { watchedFacts, type WatchedFacts } from "./watched-facts.ts";

/** From best to worst. */
const states: readonly ReadState[] = ["reachable", "stale", "connecting", "failed"];

/** One entry per cluster, sorted by name: contexts of the same cluster are merged, and unread peers are added. */
export function fleetFacts(watches: readonly ClusterWatch[], isLive: boolean): FleetFacts<WatchedFacts> {
  const read = merged(watches.map((watch) => watchedFacts(watch, isLive)));
  const members = groupBy(read.flatMap(knownServers), ({ geoTag }) => geoTag.toLowerCase()).map(
    ([{ geoTag }]) => geoTag,
  );
  const unread = members.filter((geoTag) => !read.some(({ name }) => isSameTag(name, geoTag)));
  // Without a list of members, a context cannot duplicate one.
  const unnamed = read.filter(
    ({ name, isNamedByContext }) =>
      isNamedByContext && members.length > 0 && !members.some((geoTag) => isSameTag(name, geoTag)),
  );
  const named = read.filter((each) => !unnamed.includes(each));
  const matches = matchContexts(
    unnamed
      .filter(
        (each) => !named.some((other) => originOf(other) === originOf(each) && originOf(each) !== undefined),
      )
      .map(({ name, isConnected, state }) => ({ name, isReadable: isConnected && state !== "failed" })),
    { unread, read: named.map(({ name }) => name) },
  );
  const peers = unread.map((geoTag) => {
    const context = unnamed.find(({ name }) => matches.get(name) === geoTag);
    return context === undefined ? unreadCluster(geoTag) : presumedAs(geoTag, context);
  });
  const others = unnamed.filter(({ name }) => !matches.has(name));
  // A context that has hosts is a cluster, whatever its geo tag.
  const withHosts = others.filter(({ watch }) => watch?.index.hasHosts);
  return {
    clusters: [...named, ...peers, ...withHosts].sort((a, b) => (a.name < b.name ? -1 : 1)),
    unmatched: others.filter((each) => !withHosts.includes(each)),
  };
}

/** Suspects each operator that reports reaching a peer which cannot reach it, as the last state of a dead one does. */
export function suspectOperators(watches: readonly ClusterWatch[]): void {
  const reports = watches.flatMap((watch) => {
    const { published, failure, liveness } = watch;
    if (typeof published === "string") return [];
    const lost = published.zones.flatMap(({ peers }) =>
      peers.flatMap(({ geoTag, reachability }) => (reachability === "unreachable" ? [geoTag] : [])),
    );
    return [
      {
        watch,
        geoTag: published.geoTag,
        lost,
        isCurrent: failure === undefined && liveness?.alive !== false,
      },
    ];
  });
  type Report = (typeof reports)[number];
  const hasLost = (from: Report, to: Report): boolean => from.lost.some((each) => isSameTag(each, to.geoTag));
  for (const own of reports)
    own.watch.lease.setSuspected(
      reports.some((peer) => peer.isCurrent && hasLost(peer, own) && !hasLost(own, peer)),
    );
}

/** Keeps the most informative context of each cluster. */
function merged(all: readonly WatchedFacts[]): readonly WatchedFacts[] {
  const rankOf = ({ state, isComplete, published }: WatchedFacts): number =>
    4 * states.indexOf(state) + 2 * Number(!isComplete) + Number(published === undefined);
  const ranked = all.toSorted((a, b) => rankOf(a) - rankOf(b));
  return groupBy(ranked, ({ name }) => name.toLowerCase()).flatMap((group) => {
    const [best] = group;
    const others = group.filter((each) => each !== best && areDifferentClusters(each, best));
    const contexts = group.flatMap((each) => (others.includes(each) ? [] : each.contexts));
    return [{ ...best, contexts }, ...others.map((other) => asDuplicate(other, best))];
  });
}

/** Compares the UIDs of the operators' state, or with k8gb those of the Gslbs. */
function areDifferentClusters(a: WatchedFacts, b: WatchedFacts): boolean {
  const [stateA, stateB] = [a, b].map(({ watch }) => watch?.objects?.state?.list()[0]?.metadata.uid);
  if (stateA !== undefined && stateB !== undefined) return stateA !== stateB;
  const uidsOf = ({ watch, isComplete, isConnected }: WatchedFacts): readonly (string | undefined)[] =>
    isComplete && isConnected ? Array.from(watch!.gslbs(), ({ metadata }) => metadata.uid) : [];
  const [gslbsA, gslbsB] = [new Set(uidsOf(a)), uidsOf(b)];
  return gslbsA.size > 0 && gslbsB.length > 0 && !gslbsB.some((uid) => gslbsA.has(uid));
}

function asDuplicate({ name: geoTag, contexts }: WatchedFacts, first: WatchedFacts): WatchedFacts {
  const name = `${geoTag} (${contexts.join()})`;
  const message = `the contexts ${first.contexts.join()} and ${contexts.join()} are different clusters with the geo tag ${geoTag}`;
  const remedy = "Select the contexts of one fleet, or give each cluster its own CLUSTER_GEO_TAG.";
  const problems: Problem[] = [
    { severity: "error", reason: "DuplicateGeoTag", cluster: name, message, remedy },
  ];
  return { ...unreadCluster(name), contexts, state: "failed", stateReason: message, problems };
}

/** The messages keep naming the context, because only that is known to have the problem. */
function presumedAs(geoTag: string, facts: WatchedFacts): WatchedFacts {
  const { name, stateReason, problems } = facts;
  return {
    ...facts,
    name: geoTag,
    contexts: [],
    presumedContext: name,
    isNamedByContext: false,
    ...(stateReason !== undefined && {
      stateReason: `context ${name} (presumably this cluster): ${stateReason}`,
    }),
    problems: problems.map((problem) => ({ ...problem, cluster: geoTag })),
  };
}

function originOf({ watch }: WatchedFacts): string | undefined {
  const client = watch?.source.client;
  return client instanceof Error ? undefined : client?.origin;
}
