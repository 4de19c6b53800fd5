import { canonicalName, isInZone } from "@meridian/gslb/decide";
import { formatEndpoint } from "@meridian/runtime";
import { responseText, scopesOf, servingServers } from "./name-server.ts";
import { error, passed, skipped, warning, type Result } from "./results.ts";
import type { DelegatedName, Delegation, ZoneProbe } from "./probe-zone.ts";
import type { StartingPoint } from "./identify-server.ts";

type KnownDelegation = Extract<Delegation, { state: "known" }>;

const serverRemedy =
  "Set --server to a server of the parent zone, a resolver or a cluster's DNS server, and check --zone.";

/** The checks `delegation` and `glue`: whether the parent zone leads resolvers to every cluster. */
export function checkDelegation(probe: ZoneProbe): readonly Result[] {
  const { target, delegation, startingPoints } = probe;
  const { zone } = target;
  const usesSystemResolvers = target.servers.length === 0;
  const serverErrors = usesSystemResolvers
    ? []
    : startingPoints.flatMap((point) => checkStartingPoint(point, zone));
  if (delegation.state !== "known")
    return [...serverErrors, ...checkUnreadDelegation(probe, serverErrors.length > 0)];
  if (delegation.nameServers.length === 0) {
    const names = target.members.map(({ nameServer }) => nameServer);
    const nameList = names.length === 0 ? "" : ` (${names.join(", ")})`;
    const privateHint = usesSystemResolvers ? " For a private zone, set --server." : "";
    return [
      ...serverErrors,
      error("delegation", {
        object: zone,
        scopes: [zone, ...names.flatMap((name) => scopesOf(target, name))],
        message: `the parent zone ${delegation.parentZone} has no NS records for it`,
        remedy: `Add an NS record and its address for each cluster${nameList}, or configure a provider; see docs/delegate-zone.md.${privateHint}`,
      }),
      ...skipped(["glue"], "the zone is not delegated", { object: zone, causedBy: ["delegation"] }),
    ];
  }
  return [
    ...serverErrors,
    passed("delegation"),
    ...undelegatedClusters(probe, delegation),
    ...failingResolvers(probe),
    ...delegation.nameServers.flatMap((name) => checkGlue(name, probe, delegation)),
  ];
}

function checkStartingPoint({ role, endpoint, soa }: StartingPoint, zone: string): readonly Result[] {
  const about = { object: formatEndpoint(endpoint), scopes: [zone] };
  if (role === "unreachable") {
    const remedy =
      "Check the address and port, that the server is running, and that firewalls allow DNS from this machine.";
    return [error("name-servers", { ...about, message: `no response (${responseText(soa)})`, remedy })];
  }
  if (role !== "unrelated") return [];
  const message = `serves neither ${zone} nor its parent zone: it returned ${responseText(soa)}`;
  return [error("name-servers", { ...about, message, remedy: serverRemedy })];
}

function checkUnreadDelegation(probe: ZoneProbe, hasBadServer: boolean): readonly Result[] {
  const object = probe.target.zone;
  const message = whyUnread(probe);
  const skips = skipped(["delegation", "glue"], `${message}; add a server of the parent zone with --server`, {
    object,
    causedBy: ["delegation", "name-servers"],
  });
  // If nothing at all could be checked, exit code 0 would mislead a script.
  const isDeadEnd = probe.nameServers.length === 0 && !hasBadServer;
  return isDeadEnd ? [error("delegation", { object, message, remedy: serverRemedy }), ...skips] : skips;
}

function whyUnread({ target, delegation, startingPoints }: ZoneProbe): string {
  if (delegation.state === "failed")
    return `cannot query the servers of the parent zone ${delegation.parentZone} (${delegation.reason})`;
  if (delegation.state === "hidden")
    return `${formatEndpoint(delegation.server)} serves the zone itself, so it does not return the delegation`;
  if (target.servers.length > 0) return "no --server leads to the parent zone";
  const tried = startingPoints.map(({ endpoint }) => formatEndpoint(endpoint)).join(", ");
  return `the system's resolvers (${tried || "none configured"}) did not find the parent zone`;
}

function undelegatedClusters(
  probe: ZoneProbe,
  { nameServers, parentZone }: KnownDelegation,
): readonly Result[] {
  const { zone, members } = probe.target;
  const delegated = new Set(nameServers.map(({ name }) => name));
  const missing = members.filter(({ nameServer }) => !delegated.has(nameServer));
  // k8gb's own NS record is always `ns1.dns.<zone>`, which says nothing about its fleet.
  const listed = servingServers(probe)
    .flatMap(({ isK8gb, responses }) =>
      !isK8gb && responses?.ns.state === "answered" ? responses.ns.records : [],
    )
    .filter(({ type }) => type === "NS")
    .map(({ data }) => canonicalName(data))
    .filter((name) => !delegated.has(name) && !missing.some(({ nameServer }) => nameServer === name));
  const addRemedy = (name: string): string =>
    `Add "${zone}. NS ${name}." and that name's address to ${parentZone}`;
  return [
    ...missing.flatMap(({ cluster, nameServer, isDrained }) =>
      isDrained
        ? skipped(
            ["name-servers"],
            `it is drained, so the parent zone does not delegate to it; "meridian undrain ${cluster}" restores it`,
            { object: nameServer },
          )
        : error("delegation", {
            object: nameServer,
            scopes: scopesOf(probe.target, nameServer),
            message: `the parent zone does not delegate ${zone} to cluster ${cluster}`,
            remedy: `${addRemedy(nameServer)}, or check the provider in the ZoneDelegation's Programmed condition.`,
          }),
    ),
    ...[...new Set(listed)].map((name) =>
      warning("delegation", {
        object: name,
        message: `the clusters list it as a name server of ${zone}, but the parent zone does not`,
        remedy: `${addRemedy(name)}. If the cluster is gone, remove it from k8gb.extGslbClustersGeoTags. If its name server is drained, upgrade the clusters that list it.`,
      }),
    ),
  ];
}

/** A resolver's failure is a separate fault only if a name server works. */
function failingResolvers(probe: ZoneProbe): readonly Result[] {
  if (!servingServers(probe).some(({ transport }) => transport === "udp")) return [];
  return probe.startingPoints
    .filter(({ role, soa }) => role === "resolver" && soa.state === "refused")
    .map(({ endpoint, soa }) =>
      warning("delegation", {
        object: `resolver ${formatEndpoint(endpoint)}`,
        message: `returns ${responseText(soa)} for ${probe.target.zone}, although a name server answers`,
        remedy:
          "Check that it can reach the name servers. If dig +cd works, compare the parent zone's DS records with every cluster's DNSSEC keys.",
      }),
    );
}

function checkGlue(
  { name, addresses, failure }: DelegatedName,
  probe: ZoneProbe,
  { parentZone }: KnownDelegation,
): readonly Result[] {
  const { target, nameServers } = probe;
  const about = { object: name, scopes: scopesOf(target, name) };
  if (failure !== undefined)
    return skipped(["glue"], `cannot look up its address (${failure}); add a resolver with --server`, about);
  const member = target.members.find(({ nameServer }) => nameServer === name);
  const actual = member?.addresses ?? [];
  const where = isInZone(name, parentZone) ? ` in ${parentZone}` : "";
  const wanted = actual.join(", ") || "the address of the cluster's DNS Service";
  const orRemove = member === undefined ? ", or remove its NS record if the cluster is gone" : "";
  const remedy = `Set its address records${where} to ${wanted}${orRemove}. If a DNS provider manages them, check its errors.`;
  if (addresses.length === 0)
    return [error("glue", { ...about, message: "has no A or AAAA record", remedy })];
  const servingOrUntested = [...servingServers(probe), ...nameServers.filter(({ responses }) => !responses)];
  const failing = addresses.filter(
    (each) => !servingOrUntested.some(({ endpoint }) => endpoint.address === each),
  );
  if (member === undefined || actual.length === 0) {
    if (failing.length === 0) return [passed("glue")];
    const reason = `${failing.join(", ")} does not serve the zone, and DNS alone cannot tell stale glue from an outage`;
    return skipped(["glue"], reason, { ...about, causedBy: ["name-servers"] });
  }
  const stale = addresses.filter((address) => !actual.includes(address));
  if (stale.length === 0) return [passed("glue")];
  const message = `the parent zone has ${stale.join(", ")}, but cluster ${member.cluster} reports ${actual.join(", ")}`;
  if (stale.some((address) => failing.includes(address)))
    return [error("glue", { ...about, message, remedy })];
  // An address that still answers may be a NAT or proxy that the cluster does not know of.
  const orOverride = `${remedy} If the parent zone is right, set meridian.dnsAddresses.`;
  return [warning("glue", { ...about, message, remedy: orOverride })];
}
