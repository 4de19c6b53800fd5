import { formatEndpoint } from "@meridian/runtime";
import type { ClusterRole } from "../child-protocol.ts";
import { playgroundZone } from "../fleet-layout.ts";

/** The settings of a playground cluster's operator, keyed by k8gb's environment variable names. */
export function operatorEnvironment(role: ClusterRole): Readonly<Record<string, string>> {
  const { name, parent, negativeTtl } = playgroundZone;
  return {
    EDGE_DNS_SERVERS: formatEndpoint(role.parentDns),
    MERIDIAN_DNS_ADDRESSES: role.dns.address,
    DNS_ZONES: `${parent}:${name}:${negativeTtl}`,
    // `dig -b 127.0.20.1` is an internal client, and so is `dig -b 127.0.21.1 +subnet=10.0.0.0/24`.
    MERIDIAN_INTERNAL_NETWORKS: "127.0.20.0/24,10.0.0.0/8",
    MERIDIAN_INTERNAL_RESOLVERS: "127.0.21.1/32",
    ...role.operatorSettings,
    CLUSTER_GEO_TAG: role.geoTag,
    EXT_GSLB_CLUSTERS_GEO_TAGS: role.peerGeoTags.join(","),
    ...(role.peers === undefined
      ? {}
      : { MERIDIAN_PEERS: role.peers.map((peer) => `${peer.geoTag}=${formatEndpoint(peer.dns)}`).join(",") }),
  };
}

/**
 * The variables that the user can set for all playground operators, including those that select another parent DNS
 * server. The playground sets the geo tags and peer addresses itself. MERIDIAN_HEALTH_CHECK_NETWORKS must not be
 * added: the addresses in the examples are not the playground's, and must never be probed.
 */
const tunable = [
  "EDGE_DNS_SERVERS",
  "EXTDNS_ENABLED",
  "MERIDIAN_RFC2136_SERVERS",
  "MERIDIAN_RFC2136_KEY_FILE",
  "MERIDIAN_RFC2136_KEYS",
  "RECONCILE_REQUEUE_SECONDS",
  "ZONE_DELEGATION_RECONCILE_REQUEUE_SECONDS",
  "NS_RECORD_TTL",
  "MERIDIAN_NOTIFY",
  "MERIDIAN_HEARTBEAT_MS",
  "MERIDIAN_RESTART_WINDOW_SECONDS",
  "MERIDIAN_PEER_DEADLINE_MS",
  "MERIDIAN_PEER_AUTH",
  "MERIDIAN_PEER_PROOF",
  "MERIDIAN_LEASE_SECONDS",
  "MERIDIAN_ADDRESS_GRACE_SECONDS",
  "MERIDIAN_DELETION_GRACE_SECONDS",
  "MERIDIAN_ADDRESS_FILTER",
  "MERIDIAN_INTERNAL_NETWORKS",
  "MERIDIAN_INTERNAL_RESOLVERS",
  "MERIDIAN_BUDGET_MIB",
  "MERIDIAN_BUDGET_NAMESPACE_MIB",
  "MERIDIAN_BUDGET_OBJECT_MIB",
  "MERIDIAN_BUDGET_CACHE_MIB",
  "MERIDIAN_BUDGET_PEER_MIB",
  "MERIDIAN_WEIGHTS",
  "MERIDIAN_TXT_TARGETS",
  "MERIDIAN_RECORD_TTL",
  "MERIDIAN_GEOIP_DATABASE",
  "MERIDIAN_GEOIP_FIELDS",
  "MERIDIAN_GEOIP_MAP",
  "MERIDIAN_GEOIP_CONFIG_MAP",
  "MERIDIAN_GEOIP_RESOLVERS",
  "TRACING_ENABLED",
  "TRACING_SAMPLING_RATIO",
  "OTEL_EXPORTER_OTLP_ENDPOINT",
] as const;

/** Picks the tunable operator settings from an environment. */
export function operatorSettings(
  environment: Readonly<Record<string, string | undefined>>,
): Record<string, string> {
  const given = tunable.map((name) => [name, environment[name]] as const);
  return Object.fromEntries(
    given.filter((entry): entry is readonly [(typeof tunable)[number], string] => entry[1] !== undefined),
  );
}
