import { isSameTag } from "../../src/names/geo-tag.ts";
import { groupBy } from "../../src/text/group-by.ts";
import { unreadCluster, type KnownClusters } from "../cluster-facts.ts";
import type { Problem, ReadState } from "../fleet-model.ts";
import { knownServers } from "../known-servers.ts";
import { matchContexts } from "../match-contexts.ts";
import type { ClusterWatch } from "./cluster-watch.ts";
import { markUninstalled } from "./suspect-operators.ts";
import { watchedFacts, type WatchedFacts } from "./watched-facts.ts";

/** From best to worst. */
const readStates: readonly ReadState[] = ["reachable", "stale", "connecting", "failed"];

/** One entry per cluster, sorted by name: contexts of the same cluster are merged, and unread peers are added. */
export function knownClusters(
  watches: readonly ClusterWatch[],
  isLive: boolean,
): KnownClusters<WatchedFacts> {
  const merged = mergeContexts(watches.map((watch) => watchedFacts(watch, isLive)));
  const read = merged.map((cluster) => markUninstalled(cluster, merged));
  const geoTags = groupBy(read.flatMap(knownServers), ({ geoTag }) => geoTag.toLowerCase()).map(
    ([{ geoTag }]) => geoTag,
  );
  const unread = geoTags.filter((geoTag) => !read.some(({ name }) => isSameTag(name, geoTag)));
  // If no cluster lists the fleet's geo tags, every context counts as a cluster.
  const unnamed = read.filter(
    ({ name, isNamedByContext }) =>
      isNamedByContext && geoTags.length > 0 && !geoTags.some((geoTag) => isSameTag(name, geoTag)),
  );
  const named = read.filter((each) => !unnamed.includes(each));
  // A context for an API server that another context has identified cannot lead to an unread peer.
  const knownOrigins = new Set(named.flatMap((each) => originOf(each) ?? []));
  const candidates = unnamed.filter((each) => !knownOrigins.has(originOf(each) ?? ""));
  const matches = matchContexts(
    candidates.map(({ name, isConnected, state }) => ({
      name,
      isReadable: isConnected && state !== "failed",
    })),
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

/** Keeps one context per cluster: the one with the best state, then with all Gslbs, then with the operator's state. */
function mergeContexts(all: readonly WatchedFacts[]): readonly WatchedFacts[] {
  const rankOf = ({ state, isComplete, published }: WatchedFacts): number =>
    4 * readStates.indexOf(state) + 2 * Number(!isComplete) + Number(published === undefined);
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
  const [stateA, stateB] = [a, b].map(({ watch }) => watch?.objects?.configMap?.metadata.uid);
  if (stateA !== undefined && stateB !== undefined) return stateA !== stateB;
  const uidsOf = ({ watch, isComplete, isConnected }: WatchedFacts): readonly (string | undefined)[] =>
    isComplete && isConnected
      ? Array.from(watch!.objects!.effectiveGslbs(), ({ metadata }) => metadata.uid)
      : [];
  const [gslbsA, gslbsB] = [new Set(uidsOf(a)), uidsOf(b)];
  return gslbsA.size > 0 && gslbsB.length > 0 && !gslbsB.some((uid) => gslbsA.has(uid));
}

/** A second cluster with the geo tag of `first`. It is shown as failed, so that its hosts do not mix with the others. */
function asDuplicate({ name: geoTag, contexts }: WatchedFacts, first: WatchedFacts): WatchedFacts {
  const name = `${geoTag} (${contexts.join()})`;
  const message = `the contexts ${first.contexts.join()} and ${contexts.join()} are different clusters with the geo tag ${geoTag}`;
  const remedy = "Select the contexts of one fleet, or give each cluster its own CLUSTER_GEO_TAG.";
  const difference = { cause: "DuplicateGeoTag", clusters: [geoTag, name], geoTag };
  const problems: Problem[] = [
    { severity: "error", reason: "DuplicateGeoTag", cluster: name, message, remedy, difference },
  ];
  return {
    ...unreadCluster(name),
    contexts,
    duplicateOf: geoTag,
    state: "failed",
    stateReason: message,
    problems,
  };
}

/** Renames a context to the cluster that it presumably leads to. Its messages still name the context. */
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
