import type { Verdict } from "@meridian/dns";
import { lookUpAddresses, lookUpDelegation } from "@meridian/gslb";
import { familyOf, isInZone } from "@meridian/gslb/decide";
import { groupBy } from "@meridian/gslb/diagnosis";
import { formatEndpoint, type Endpoint } from "@meridian/runtime";
import { identifyServer, type StartingPoint } from "./identify-server.ts";
import { queryServer, type DnsOptions } from "./query-server.ts";

/** A zone to check, and where to start. */
export interface ZoneTarget {
  readonly zone: string;
  /** Any mix of the parent zone's servers, resolvers and the clusters' DNS servers. */
  readonly servers: readonly Endpoint[];
  /** The system's resolvers. Used if there are no `servers`, and for name servers whose address those cannot give. */
  readonly resolvers: readonly Endpoint[];
  /** The port of name servers, which glue cannot give. Default: that of the server that led to them. */
  readonly port: number | undefined;
  /** The clusters that serve the zone, according to the Kubernetes API. */
  readonly members: readonly ZoneMember[];
}

export interface ZoneMember {
  readonly cluster: string;
  readonly nameServer: string;
  /** Empty if the cluster does not know its public address. */
  readonly addresses: readonly string[];
  /** Whether a drain asks to remove its NS record. */
  readonly isDrained?: boolean;
  /** Where it listens, if that is known to differ from its addresses on the common port. */
  readonly endpoint?: Endpoint | undefined;
}

export type Delegation =
  | { readonly state: "known"; readonly parentZone: string; readonly nameServers: readonly DelegatedName[] }
  /** The parent zone's server also serves the zone, so these are the zone's own NS records. */
  | { readonly state: "hidden"; readonly server: Endpoint; readonly nameServers: readonly DelegatedName[] }
  | { readonly state: "failed"; readonly parentZone: string; readonly reason: string }
  /** No starting point leads to the parent zone. */
  | { readonly state: "unknown" };

export interface DelegatedName {
  readonly name: string;
  readonly addresses: readonly string[];
  /** Why the addresses could not be looked up. */
  readonly failure?: string;
}

/** One address of a name server, and its responses. */
export interface NameServer {
  readonly endpoint: Endpoint;
  /** The NS name, if it is known. */
  readonly name: string | undefined;
  /** Absent if this machine cannot reach the address family. */
  readonly responses?: { readonly udp: Verdict; readonly tcp: Verdict; readonly ns: Verdict };
}

export interface ZoneProbe {
  readonly target: ZoneTarget;
  readonly startingPoints: readonly StartingPoint[];
  readonly delegation: Delegation;
  readonly nameServers: readonly NameServer[];
}

/** Follows the path from the parent zone to every name server. The queries of each step run in parallel. */
export async function probeZone(options: DnsOptions, target: ZoneTarget): Promise<ZoneProbe> {
  const { zone, servers, resolvers } = target;
  const startingPoints = await Promise.all(
    (servers.length > 0 ? servers : resolvers).map((server) => identifyServer(options, zone, server)),
  );
  const withRole = (wanted: StartingPoint["role"]): readonly StartingPoint[] =>
    startingPoints.filter(({ role }) => role === wanted);
  const preferred = [...withRole("parent"), ...withRole("resolver")];
  const upstream = preferred.length > 0 ? preferred : withRole("both");
  const delegation = await readDelegation(options, target, upstream);
  const port = target.port ?? (upstream[0] ?? startingPoints[0])?.endpoint.port ?? 53;
  const nameServers = await Promise.all(
    serversToProbe({ target, startingPoints, delegation }, port).map((server) =>
      probeServer(options, zone, server),
    ),
  );
  return { target, startingPoints, delegation, nameServers };
}

async function readDelegation(
  options: DnsOptions,
  { zone, resolvers }: ZoneTarget,
  upstream: readonly StartingPoint[],
): Promise<Delegation> {
  const [first] = upstream;
  if (first?.parentZone === undefined) return { state: "unknown" };
  const { parentZone } = first;
  const edgeServers = upstream.map(({ endpoint }) => endpoint);
  const found = await lookUpDelegation({ loadBalancedZone: zone, parentZone }, { ...options, edgeServers });
  if (found.state === "failed") return { state: "failed", parentZone, reason: found.verdict };
  const { server } = found;
  const upstreamResolvers = upstream
    .filter(({ role }) => role === "resolver")
    .map(({ endpoint }) => endpoint);
  // A server of the parent zone may offer recursion too.
  const fallbacks = upstreamResolvers.length > 0 ? [upstreamResolvers] : [edgeServers, resolvers];
  const nameServers = await Promise.all(
    found.nameServers.map(async (name): Promise<DelegatedName> => {
      const glue = found.glue.get(name);
      if (glue !== undefined) return { name, addresses: [...glue.A, ...glue.AAAA] };
      // A resolver's cache would hide a wrong address until its TTL expires.
      const isOwn = await isAuthoritativeFor(options, { server, parentZone }, name);
      return await resolveName(options, name, isOwn ? [[server]] : fallbacks);
    }),
  );
  // Some servers put a delegation in the answer section, so the lack of a referral is not enough.
  const isHidden = !found.isReferral && (await identifyServer(options, zone, server)).role === "both";
  return isHidden ? { state: "hidden", server, nameServers } : { state: "known", parentZone, nameServers };
}

/** Whether the parent zone's server holds the name's addresses. It may also serve other zones, or delegate the name. */
async function isAuthoritativeFor(
  options: DnsOptions,
  { server, parentZone }: { readonly server: Endpoint; readonly parentZone: string },
  name: string,
): Promise<boolean> {
  const verdict = await queryServer(options, server, { name, type: "A" });
  if (verdict.state !== "answered") return isInZone(name, parentZone);
  const types = verdict.records.map(({ type }) => type);
  const isAliasToOtherZone = types.includes("CNAME") && !types.includes("A");
  return verdict.authoritative && verdict.outcome !== "referral" && !isAliasToOtherZone;
}

/** Tries each group of servers in turn, until one knows the name's addresses. */
async function resolveName(
  options: DnsOptions,
  name: string,
  groups: readonly (readonly Endpoint[])[],
): Promise<DelegatedName> {
  let failure = "no server to query";
  for (const servers of groups.filter((group) => group.length > 0)) {
    const lookup = await lookUpAddresses(name, { ...options, servers });
    if (lookup.state === "known") return { name, addresses: [...lookup.targets.A, ...lookup.targets.AAAA] };
    failure = lookup.verdict;
  }
  return { name, addresses: [], failure };
}

/** Every endpoint that the parent zone, a cluster or the user names, once. */
function serversToProbe(
  { target, startingPoints, delegation }: Omit<ZoneProbe, "nameServers">,
  port: number,
): readonly NameServer[] {
  // A system resolver that knows only this zone forwards it, and is not a cluster.
  const given = startingPoints
    .filter(({ role }) => (role === "cluster" || role === "both") && target.servers.length > 0)
    .map(({ endpoint }) => endpoint);
  const named = [
    ...("nameServers" in delegation ? delegation.nameServers : []),
    // A drained server may be down, which matters only while the parent zone lists it.
    ...target.members.flatMap(({ nameServer: name, addresses, isDrained }) =>
      isDrained ? [] : { name, addresses },
    ),
  ].flatMap(({ name, addresses }) =>
    addresses.flatMap((address): readonly NameServer[] => {
      const listening = target.members.find(({ nameServer }) => nameServer === name)?.endpoint;
      if (listening?.address === address) return [{ name, endpoint: listening }];
      const sameAddress = given.filter((endpoint) => endpoint.address === address);
      // Clusters that share an address differ only by port, so the name of each is unknown.
      return sameAddress.length > 1 ? [] : [{ name, endpoint: sameAddress[0] ?? { address, port } }];
    }),
  );
  const all = [...named, ...given.map((endpoint) => ({ name: undefined, endpoint }))];
  return groupBy(all, ({ endpoint }) => formatEndpoint(endpoint)).map(([first]) => first);
}

async function probeServer(options: DnsOptions, zone: string, server: NameServer): Promise<NameServer> {
  const { endpoint } = server;
  if (!options.hasIpv6 && familyOf(endpoint.address) === "AAAA" && endpoint.address !== "::1") return server;
  const [udp, tcp, ns] = await Promise.all([
    queryServer(options, endpoint, { name: zone, type: "SOA" }),
    queryServer(options, endpoint, { name: zone, type: "SOA", transport: "tcp" }),
    queryServer(options, endpoint, { name: zone, type: "NS" }),
  ]);
  return { ...server, responses: { udp, tcp, ns } };
}
