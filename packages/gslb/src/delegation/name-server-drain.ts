import type { Drain } from "../decide/traffic/traffic-state.ts";
import { canonicalName } from "../names/dns-name.ts";

/** One cluster's name server, as another cluster or a command sees it. */
export interface ServerFacts {
  readonly geoTag: string;
  /** Whether the parent zone has its NS record. */
  readonly isDelegated: boolean;
  /** Whether it answers for the zone. */
  readonly answers: boolean;
  /** Whether it has left its own name out of the zone's NS set. */
  readonly isLeaving: boolean;
}

export interface NameServerFacts {
  readonly self: Pick<ServerFacts, "geoTag" | "isDelegated">;
  readonly peers: readonly ServerFacts[];
  /** The unexpired drains of the zone. */
  readonly drains: readonly Pick<Drain, "geoTag" | "hosts" | "nameServer">[];
}

/** The geo tags of the clusters whose name server a drain asks to remove, sorted. */
export function requestedNameServers(drains: NameServerFacts["drains"]): readonly string[] {
  const requests = drains.filter(({ nameServer, hosts }) => nameServer === true && hosts === undefined);
  return [...new Set(requests.map(({ geoTag }) => geoTag))].sort();
}

/**
 * Why a cluster must have its NS record in spite of a drain, or `undefined` if another server takes its queries.
 *
 * A drained server counts in two cases. A cluster that is out of the delegation stays out, so that a later drain cannot
 * swap places with it. And of two that are asked to leave at once, the lower geo tag stays.
 */
export function nameServerRefusal({ self, peers, drains }: NameServerFacts): string | undefined {
  const requested = requestedNameServers(drains);
  const objections = peers.map(({ geoTag, isDelegated, answers, isLeaving }) => {
    if (!answers) return `${geoTag} does not answer`;
    const isDrained = drains.some((drain) => drain.geoTag === geoTag && drain.hosts === undefined);
    const stays = !self.isDelegated || (requested.includes(geoTag) && isLower(geoTag, self.geoTag));
    if (isDrained && (isLeaving || !isDelegated || !stays)) return `${geoTag} is drained`;
    if (!isDelegated) return `the parent zone does not delegate to ${geoTag}`;
    return isLeaving ? `${geoTag} is leaving the zone` : undefined;
  });
  if (objections.includes(undefined)) return undefined;
  const why = objections.join(", ") || "there is no other cluster";
  return `no other delegated name server answers and is not drained (${why})`;
}

/** The peers that restore their NS record before this cluster does, when all that answer have removed theirs. */
export function restoringFirst({ self, peers, drains }: NameServerFacts): readonly string[] {
  const requested = requestedNameServers(drains);
  const goesFirst = ({ geoTag, answers }: ServerFacts): boolean =>
    !self.isDelegated && answers && requested.includes(geoTag) && isLower(geoTag, self.geoTag);
  return peers.filter(goesFirst).map(({ geoTag }) => geoTag);
}

/** The peers to leave out of NS sets. Each decides for itself while it answers, because its drain may be refused. */
export function drainedPeers({ peers, drains }: NameServerFacts): readonly string[] {
  const requested = requestedNameServers(drains);
  return peers.flatMap(({ geoTag, answers, isLeaving }) =>
    requested.includes(geoTag) && (isLeaving || !answers) ? geoTag : [],
  );
}

function isLower(a: string, b: string): boolean {
  return canonicalName(a) < canonicalName(b);
}
