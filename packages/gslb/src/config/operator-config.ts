import { validateDns1123Label } from "@meridian/kube";
import { parseChoice, type Endpoint } from "@meridian/runtime";
import type { AnswerModes } from "../decide/answer-modes.ts";
import { deletionGraceSecondsMax } from "../decide/deletion-grace.ts";
import { ttlSecondsMax } from "../decide/gslb-policy.ts";
import { familyOf } from "../names/address-family.ts";
import { defaultNameServerPrefix } from "../names/zone-names.ts";
import { addressFilterRule, parseAddressFilter } from "../policy/address-filter.ts";
import { parseBudgetConfig, type BudgetConfig } from "./budget-config.ts";
import { parseDnsServerConfig, parseNetworks, type DnsServerConfig } from "./dns-server-config.ts";
import { parseDnsZones, type ConfiguredZone } from "./dns-zones.ts";
import {
  EnvironmentReader,
  parseServerAddress,
  type ConfigProblem,
  type ServerAddress,
  type SettingOrigins,
} from "./environment-reader.ts";
import { parseGeoConfig, type GeoConfig } from "./geo-config.ts";
import { parseHealthCheckConfig, type HealthCheckConfig } from "./health-check-config.ts";
import { parseInfobloxConfig, type InfobloxConfig } from "./infoblox-config.ts";
import { parsePeers, parseWitnesses } from "./peer-addresses.ts";
import { defaultPeerTimeouts } from "./peer-timeouts.ts";
import { parseRfc2136Config, type Rfc2136Config } from "./rfc2136-config.ts";
import { parseSnapshotConfig, type SnapshotConfig } from "./snapshot-config.ts";
import { parseTracingConfig, type TracingConfig } from "./tracing-config.ts";

const { deadlineMs, periodMs } = defaultPeerTimeouts;
/** Also used if the setting is 0. Retries cannot be disabled, because nothing else may trigger another attempt. */
const zoneRetrySecondsDefault = 30;

/** The type of the Service that exposes this cluster's DNS server. */
export type DnsServiceType = "ClusterIP" | "LoadBalancer" | "NodePort" | "ExternalName";

/** The operator's validated configuration. */
export interface OperatorConfig {
  /** `CLUSTER_GEO_TAG` */
  readonly geoTag: string;
  /** `EXT_GSLB_CLUSTERS_GEO_TAGS` without this cluster's tag, sorted. */
  readonly peerGeoTags: readonly string[];
  /** `MERIDIAN_GEO_TAGS`: whether discovered clusters may join in addition to the listed ones. */
  readonly areGeoTagsDynamic: boolean;
  /** `MERIDIAN_PEERS`: peer addresses by geo tag, used instead of resolving the peers' name server names. */
  readonly peers: ReadonlyMap<string, readonly Endpoint[]>;
  /** `MERIDIAN_WITNESSES`. Absent if there are none. */
  readonly witnesses?: readonly Endpoint[];
  /** `DNS_ZONES` */
  readonly zones: readonly ConfiguredZone[];
  /** `EDGE_DNS_SERVERS` */
  readonly edgeDnsServers: readonly ServerAddress[];
  /** `CLUSTER_EXPOSED_IPS` */
  readonly exposedAddresses: readonly string[];
  /** `MERIDIAN_DNS_ADDRESSES`: external addresses of this cluster's DNS server. Overrides `CLUSTER_EXPOSED_IPS`. */
  readonly dnsAddresses: readonly string[];
  /** `COREDNS_SERVICE_TYPE` */
  readonly dnsServiceType: DnsServiceType;
  /** `GLUEA_PREFIX` */
  readonly nameServerPrefix: string;
  /** `NS_RECORD_TTL` */
  readonly nameServerTtlSeconds: number;
  /** `RECONCILE_REQUEUE_SECONDS`; 0 turns the periodic reconcile off, but peers are still polled every 30 s. */
  readonly periodSeconds: number;
  /** `ZONE_DELEGATION_RECONCILE_REQUEUE_SECONDS` */
  readonly zonePeriodSeconds: number;
  /** `ZONE_DELEGATION_RECOVERY_SECONDS`: the maximum backoff before a failed ZoneDelegation is retried. */
  readonly zoneRetrySeconds: number;
  /** `POD_NAMESPACE` */
  readonly podNamespace: string;
  /** `MERIDIAN_NOTIFY`: whether to send and accept NOTIFY messages. If false, peers are only polled. */
  readonly notify: boolean;
  /** `MERIDIAN_PEER_DEADLINE_MS`: the timeout for a query to a peer, including retries. */
  readonly peerDeadlineMs: number;
  /** `MERIDIAN_HEARTBEAT_MS`: the interval between heartbeats to each peer. If 0 or absent, peers are only polled. */
  readonly heartbeatMs?: number;
  /** `MERIDIAN_RESTART_WINDOW_SECONDS`: how long peers keep this cluster's targets after a planned shutdown. */
  readonly restartWindowSeconds?: number;
  /** The variables that start with `MERIDIAN_HEALTH_CHECK_`. If absent, active health checks are off. */
  readonly healthChecks?: HealthCheckConfig;
  /** `MERIDIAN_ADDRESS_GRACE_SECONDS`: how long addresses are kept after an existing object stops reporting any. */
  readonly addressGraceSeconds: number;
  /** `MERIDIAN_DELETION_GRACE_SECONDS`: the default of the annotation `meridian/deletion-grace`. Absent if it is 0. */
  readonly deletionGraceSeconds?: number;
  /** `MERIDIAN_ADDRESS_FILTER`: the default of the annotation `meridian/address-filter`. */
  readonly addressFilter?: readonly string[] | undefined;
  /** `MERIDIAN_INTERNAL_NETWORKS` and `MERIDIAN_INTERNAL_RESOLVERS`: who gets internal answers. Read at start-up. */
  readonly internalClients: { readonly networks: readonly string[]; readonly resolvers: readonly string[] };
  /** `MERIDIAN_PEER_AUTH`: whether peers must authenticate with the fleet's TSIG key. */
  readonly peerProof: "preferred" | "required";
  /** `MERIDIAN_ACME_NAMESPACES`: the namespaces, besides the operator's, that may write ACME challenges for any host. */
  readonly acmeNamespaces?: readonly string[];
  /** `MERIDIAN_LEADER_ELECTION`: whether replicas elect a leader, which alone writes the results. */
  readonly leaderElection: boolean;
  /** `MERIDIAN_LEASE_SECONDS`: how long this cluster's local targets are still served after its operator stops. */
  readonly leaseSeconds: number;
  /** The variables that start with `MERIDIAN_SNAPSHOT_`. If absent, no snapshot is kept. */
  readonly snapshot?: SnapshotConfig;
  /** The variables that start with `MERIDIAN_BUDGET_`. If absent, memory is not limited. */
  readonly budget?: BudgetConfig;
  /** `MERIDIAN_WEIGHTS`, `MERIDIAN_TXT_TARGETS` and `MERIDIAN_RECORD_TTL` */
  readonly answerModes: AnswerModes;
  /** The variables that start with `MERIDIAN_GEOIP_`. */
  readonly geo: GeoConfig;
  /** `EXTDNS_ENABLED`, `INFOBLOX_GRID_HOST`, `MERIDIAN_RFC2136_SERVERS`: the provider that writes the delegation. */
  readonly provider:
    | { readonly kind: "none" | "externalDns" }
    | { readonly kind: "rfc2136"; readonly rfc2136: Rfc2136Config }
    | { readonly kind: "infoblox"; readonly infoblox: InfobloxConfig };
  /** For the program that runs the DNS server; `startOperator` does not read it. */
  readonly dnsServer?: DnsServerConfig;
  /** `METRICS_ADDRESS` */
  readonly metricsAddress: ServerAddress;
  /** The variables that start with `TRACING_`, and `OTEL_EXPORTER_OTLP_ENDPOINT`. */
  readonly tracing: TracingConfig;
  /** `LOG_LEVEL` and `LOG_FORMAT` */
  readonly log: {
    readonly level: "debug" | "info" | "warn" | "error" | "trace";
    readonly format: "simple" | "json";
  };
  /** Warnings about deprecated settings that are in use. */
  readonly deprecations: readonly string[];
}

/** The configuration, or all validation errors. */
export type ParsedOperatorConfig =
  | { readonly config: OperatorConfig; readonly problems?: undefined }
  | { readonly config?: undefined; readonly problems: readonly ConfigProblem[] };

/**
 * Reads the operator's configuration from environment variables under k8gb's names, or reports every problem at once.
 *
 * @param origins the flag or file location of values that did not come from the environment, for error messages
 * @param memoryBytes the memory limit that the default budget follows. Default: none.
 */
export function parseOperatorConfig(
  environment: Readonly<Record<string, string | undefined>>,
  origins?: SettingOrigins,
  memoryBytes: number = Infinity,
): ParsedOperatorConfig {
  const reader = new EnvironmentReader(environment, origins);
  const deprecations: string[] = [];
  const givenTag = reader.text("CLUSTER_GEO_TAG");
  if (!isGeoTag(givenTag))
    reader.refuse("CLUSTER_GEO_TAG", `be this cluster's geo tag (${geoTagRule(givenTag)}), for example eu`);
  const tags = reader.list("EXT_GSLB_CLUSTERS_GEO_TAGS", "eu,us");
  for (const tag of tags.filter((each) => !isGeoTag(each)))
    reader.refuse(
      "EXT_GSLB_CLUSTERS_GEO_TAGS",
      `be a comma-separated list of geo tags (${geoTagRule(tag)}), for example eu,us`,
      tag,
    );
  // Tags that differ only in case share a name server, so they are one cluster. Use the list's spelling, as peers do.
  const geoTag = tags.includes(givenTag) ? givenTag : (parseChoice(givenTag, tags) ?? givenTag);
  const peerGeoTags = tags
    .filter((tag) => isGeoTag(tag) && tag !== geoTag && parseChoice(tag, [geoTag, ...tags]) === tag)
    .sort();
  const peers = parsePeers(reader, peerGeoTags);
  const witnesses = parseWitnesses(reader);
  const prefix = environment["GLUEA_PREFIX"]?.trim() ?? defaultNameServerPrefix;
  const provider = parseProvider(reader);
  const snapshot = parseSnapshotConfig(reader);
  const areGeoTagsDynamic = parseGeoTagMode(reader, { geoTag, peerGeoTags, provider });
  const peerCount = Math.max(peerGeoTags.length, areGeoTagsDynamic ? 1 : 0);
  const budget = parseBudgetConfig(reader, memoryBytes, peerCount);

  const config: OperatorConfig = {
    geoTag,
    peerGeoTags,
    areGeoTagsDynamic,
    peers,
    ...(witnesses.length > 0 && { witnesses }),
    // An invalid tag is already reported, and would make every zone's name server name invalid too.
    zones: parseDnsZones(reader, { geoTags: [geoTag, ...peerGeoTags].filter(isGeoTag), prefix }),
    edgeDnsServers: parseEdgeDnsServers(
      reader,
      deprecations,
      peerGeoTags.every((tag) => peers.has(tag)) && peers.size > 0,
    ),
    exposedAddresses: parseAddresses(reader, "CLUSTER_EXPOSED_IPS"),
    dnsAddresses: parseAddresses(reader, "MERIDIAN_DNS_ADDRESSES"),
    dnsServiceType: reader.choice(
      "COREDNS_SERVICE_TYPE",
      ["ClusterIP", "LoadBalancer", "NodePort", "ExternalName"],
      "ClusterIP",
    ),
    nameServerPrefix: prefix,
    nameServerTtlSeconds: reader.integer("NS_RECORD_TTL", { fallback: 30, min: 1, max: ttlSecondsMax }),
    periodSeconds: reader.integer("RECONCILE_REQUEUE_SECONDS", { fallback: periodMs / 1000, min: 0 }),
    zonePeriodSeconds: reader.integer("ZONE_DELEGATION_RECONCILE_REQUEUE_SECONDS", { fallback: 300, min: 0 }),
    zoneRetrySeconds:
      reader.integer("ZONE_DELEGATION_RECOVERY_SECONDS", { fallback: 30, min: 0 }) || zoneRetrySecondsDefault,
    podNamespace: parseNamespace(reader),
    notify: reader.flag("MERIDIAN_NOTIFY", true),
    addressGraceSeconds: reader.integer("MERIDIAN_ADDRESS_GRACE_SECONDS", {
      fallback: 300,
      min: 0,
      max: 86_400,
    }),
    ...parseDeletionGrace(reader),
    ...parseDefaultAddressFilter(reader),
    internalClients: parseInternalClients(reader),
    peerDeadlineMs: reader.integer("MERIDIAN_PEER_DEADLINE_MS", {
      fallback: deadlineMs,
      min: 100,
      max: 60_000,
    }),
    heartbeatMs: reader.integer("MERIDIAN_HEARTBEAT_MS", { fallback: 500, min: 0, max: 60_000 }),
    restartWindowSeconds: reader.integer("MERIDIAN_RESTART_WINDOW_SECONDS", {
      fallback: 30,
      min: 0,
      max: 300,
    }),
    healthChecks: parseHealthCheckConfig(reader),
    peerProof: parsePeerAuth(reader, deprecations),
    acmeNamespaces: parseAcmeNamespaces(reader),
    leaderElection: reader.flag("MERIDIAN_LEADER_ELECTION", false),
    leaseSeconds: reader.integer("MERIDIAN_LEASE_SECONDS", { fallback: 30, min: 1, max: 3_600 }),
    ...(snapshot && { snapshot }),
    ...(budget && { budget }),
    answerModes: {
      weights: reader.choice("MERIDIAN_WEIGHTS", ["choice", "order"], "choice"),
      txtTargets: reader.choice("MERIDIAN_TXT_TARGETS", ["records", "strings"], "records"),
      recordTtl: reader.integer("MERIDIAN_RECORD_TTL", { fallback: 60, min: 0, max: ttlSecondsMax }),
    },
    geo: parseGeoConfig(reader),
    provider,
    dnsServer: parseDnsServerConfig(reader),
    metricsAddress: parseMetricsAddress(reader),
    tracing: parseTracingConfig(reader),
    log: {
      level: reader.choice("LOG_LEVEL", ["debug", "info", "warn", "error", "trace"], "info"),
      format: reader.choice("LOG_FORMAT", ["simple", "json"], "simple"),
    },
    deprecations,
  };
  reader.flag("COREDNS_EXPOSED", false);
  return reader.problems.length === 0 ? { config } : { problems: reader.problems };
}

/** `required` under either name wins, so that a forgotten setting cannot turn authentication off. */
function parsePeerAuth(reader: EnvironmentReader, deprecations: string[]): OperatorConfig["peerProof"] {
  const [current, old] = ["MERIDIAN_PEER_AUTH", "MERIDIAN_PEER_PROOF"].map((variable) =>
    reader.isSet(variable) ? reader.choice(variable, ["preferred", "required"], "preferred") : undefined,
  );
  if (old !== undefined && old !== current)
    deprecations.push(
      "MERIDIAN_PEER_PROOF is deprecated: use MERIDIAN_PEER_AUTH; if they differ, required applies",
    );
  return current === "required" || old === "required" ? "required" : "preferred";
}

function isGeoTag(text: string): boolean {
  return /^[a-z0-9-]+$/i.test(text);
}

/** `docker run --env-file` and `kubectl create configmap --from-env-file` keep the quotes around a value. */
function geoTagRule(invalidTag: string): string {
  const letters = /\P{ASCII}/u.test(invalidTag) ? "ASCII letters" : "letters";
  return `${letters}, digits and hyphens${/["']/.test(invalidTag) ? ", without quotes" : ""}`;
}

function parseNamespace(reader: EnvironmentReader): string {
  const namespace = reader.text("POD_NAMESPACE", "k8gb");
  if (!/^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/.test(namespace))
    reader.refuse(
      "POD_NAMESPACE",
      "be a namespace name (lower-case letters, digits and hyphens), for example k8gb",
    );
  return namespace;
}

function parseEdgeDnsServers(
  reader: EnvironmentReader,
  deprecations: string[],
  areOptional: boolean,
): readonly ServerAddress[] {
  const example = "10.0.0.2:53,[2001:db8::53]";
  const rule = `be a comma-separated list of host or host:port, for example ${example}`;
  const items = reader.list("EDGE_DNS_SERVERS", example);
  if (reader.isSet("EDGE_DNS_SERVERS")) {
    return items.flatMap((item) => {
      const server = parseServerAddress(item, 53);
      if (server === undefined) reader.refuse("EDGE_DNS_SERVERS", rule, item);
      return server ?? [];
    });
  }
  if (reader.isSet("EDGE_DNS_SERVER_PORT"))
    deprecations.push("EDGE_DNS_SERVER_PORT is deprecated: add the port to EDGE_DNS_SERVERS, as host:port");
  const port = reader.integer("EDGE_DNS_SERVER_PORT", { fallback: 53, min: 1, max: 65_535 });
  if (reader.isSet("EDGE_DNS_SERVER")) {
    deprecations.push("EDGE_DNS_SERVER is deprecated: use EDGE_DNS_SERVERS");
    const server = parseServerAddress(reader.text("EDGE_DNS_SERVER"), port);
    if (server === undefined) reader.refuse("EDGE_DNS_SERVER", "be a host name or an IP address");
    return server === undefined ? [] : [{ host: server.host, port }];
  }
  if (!areOptional)
    reader.refuse("EDGE_DNS_SERVERS", `${rule} (optional only if MERIDIAN_PEERS lists every peer)`);
  return [];
}

function parseAddresses(reader: EnvironmentReader, variable: string): readonly string[] {
  const addresses = reader.list(variable, "192.0.2.1,2001:db8::1");
  // k8gb accepts only IPv4 here, but a cluster behind NAT64 or without IPv4 has no other way to set its addresses.
  for (const address of addresses.filter((each) => familyOf(each) === undefined))
    reader.refuse(
      variable,
      "be a comma-separated list of IP addresses, for example 192.0.2.1,2001:db8::1",
      address,
    );
  return addresses;
}

/**
 * As in k8gb, an empty list of geo tags means no peers. The exception is a provider through which each cluster adds
 * itself to the delegation (RFC 2136 or Infoblox): peers are then discovered from the delegation by default.
 */
function parseGeoTagMode(
  reader: EnvironmentReader,
  { geoTag, peerGeoTags, provider }: Pick<OperatorConfig, "geoTag" | "peerGeoTags" | "provider">,
): boolean {
  const canDiscoverPeers = provider.kind !== "none" && provider.kind !== "externalDns";
  const fallback = canDiscoverPeers && peerGeoTags.length === 0 ? "dynamic" : "static";
  const isDynamic = reader.choice("MERIDIAN_GEO_TAGS", ["static", "dynamic"], fallback) === "dynamic";
  // Discovered tags are lower case, so another spelling in a Gslb's primary or weights would not match in peers.
  for (const tag of isDynamic ? [geoTag, ...peerGeoTags] : [])
    if (tag !== tag.toLowerCase())
      reader.refuse(
        tag === geoTag ? "CLUSTER_GEO_TAG" : "EXT_GSLB_CLUSTERS_GEO_TAGS",
        `be lower case (${tag.toLowerCase()}), because clusters are discovered through case-insensitive DNS names; or set MERIDIAN_GEO_TAGS=static and list all clusters`,
        tag,
      );
  return isDynamic;
}

function parseProvider(reader: EnvironmentReader): OperatorConfig["provider"] {
  const isExternalDns = reader.flag("EXTDNS_ENABLED", false);
  const isInfoblox = reader.isSet("INFOBLOX_GRID_HOST");
  const rfc2136 = parseRfc2136Config(reader);
  if (isExternalDns && isInfoblox)
    reader.refuse(
      "EXTDNS_ENABLED",
      "be false when INFOBLOX_GRID_HOST is set, because only one provider can write the delegation",
    );
  if (rfc2136 !== undefined && (isExternalDns || isInfoblox))
    reader.refuse(
      "MERIDIAN_RFC2136_SERVERS",
      `be unset when ${isInfoblox ? "INFOBLOX_GRID_HOST" : "EXTDNS_ENABLED"} is set, because only one provider can write the delegation`,
    );
  if (rfc2136 !== undefined) return { kind: "rfc2136", rfc2136 };
  if (isInfoblox) return { kind: "infoblox", infoblox: parseInfobloxConfig(reader) };
  return { kind: isExternalDns ? "externalDns" : "none" };
}

function parseMetricsAddress(reader: EnvironmentReader): ServerAddress {
  // As in Go, `:8080` means every address.
  const text = reader.text("METRICS_ADDRESS", ":8080").replace(/^:(?=\d+$)/, "0.0.0.0:");
  const server = parseServerAddress(text, 8080);
  if (server === undefined) reader.refuse("METRICS_ADDRESS", "be host:port, for example 0.0.0.0:8080");
  return server ?? { host: "0.0.0.0", port: 8080 };
}

/** How often peers are polled. Polling cannot be turned off, because nothing else detects a lost cluster. */
export function pollingIntervalMs({ periodSeconds }: Pick<OperatorConfig, "periodSeconds">): number {
  return periodSeconds === 0 ? periodMs : periodSeconds * 1000;
}

function parseAcmeNamespaces(reader: EnvironmentReader): readonly string[] {
  const variable = "MERIDIAN_ACME_NAMESPACES";
  // A ClusterIssuer writes its challenges there, and they must stay valid after an upgrade.
  if (!reader.isSet(variable)) return ["cert-manager"];
  const namespaces = reader.list(variable, "cert-manager");
  if (namespaces.some((namespace) => validateDns1123Label(namespace).length > 0))
    reader.refuse(variable, "be a comma-separated list of namespace names, for example cert-manager");
  return namespaces;
}

function parseDeletionGrace(reader: EnvironmentReader): Pick<OperatorConfig, "deletionGraceSeconds"> {
  const range = { fallback: 0, min: 0, max: deletionGraceSecondsMax };
  const deletionGraceSeconds = reader.integer("MERIDIAN_DELETION_GRACE_SECONDS", range);
  return deletionGraceSeconds > 0 ? { deletionGraceSeconds } : {};
}

function parseDefaultAddressFilter(reader: EnvironmentReader): Pick<OperatorConfig, "addressFilter"> {
  const variable = "MERIDIAN_ADDRESS_FILTER";
  if (!reader.isSet(variable)) return {};
  const addressFilter = parseAddressFilter(reader.text(variable));
  if (addressFilter === undefined) reader.refuse(variable, `be ${addressFilterRule}`);
  return { addressFilter };
}

function parseInternalClients(reader: EnvironmentReader): OperatorConfig["internalClients"] {
  const networks = parseNetworks(reader, "MERIDIAN_INTERNAL_NETWORKS");
  const resolvers = parseNetworks(reader, "MERIDIAN_INTERNAL_RESOLVERS");
  if (networks.length === 0 && resolvers.length > 0)
    reader.refuse(
      "MERIDIAN_INTERNAL_NETWORKS",
      "list the internal clients' networks when MERIDIAN_INTERNAL_RESOLVERS is set, for example 10.0.0.0/8",
    );
  return { networks, resolvers };
}
