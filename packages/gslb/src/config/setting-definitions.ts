/** One setting of the operator, which can be given as an environment variable, a flag or a key of the config file. */
export interface SettingDefinition {
  /** The environment variable: k8gb's, or one of our own that starts with `MERIDIAN_`. */
  readonly variable: string;
  /** The flag without `--`, in kebab-case. */
  readonly flag: string;
  /** The placeholder for the value in the help. */
  readonly value: string;
  /** Absent if the setting has no default, or the default depends on other settings. */
  readonly default?: string;
  /** The description followed by the default. */
  readonly help: string;
  /** The value never appears in logs or errors. */
  readonly isSecret?: true;
  /** Accepted for compatibility with k8gb, and has no effect. */
  readonly isIgnored?: true;
}

interface DocumentedSetting extends SettingDefinition {
  /** The heading under which the setting is listed. */
  readonly group: string;
  readonly description: string;
}

type Row = readonly [variable: string, flag: string, value: string, description: string, fallback?: string];

const ignoredGroup = "Ignored k8gb settings";

// Longer explanations, which only the manual shows, are in scripts/reference/settings.ts.
const groups: Readonly<Record<string, readonly Row[]>> = {
  Cluster: [
    ["CLUSTER_GEO_TAG", "cluster-geo-tag", "TAG", "This cluster's geo tag, such as eu (required)"],
    [
      "DNS_ZONES",
      "dns-zones",
      "ZONES",
      "Zones to serve, as parent:zone:negativeTTL, separated by semicolons",
    ],
    [
      "EDGE_DNS_SERVERS",
      "edge-dns-servers",
      "SERVERS",
      "DNS servers that resolve peers' name servers and load balancer host names, as host or host:port",
    ],
    [
      "CLUSTER_EXPOSED_IPS",
      "cluster-exposed-ips",
      "ADDRESSES",
      "Public addresses of this cluster, used instead of the discovered ones",
    ],
    [
      "MERIDIAN_ADDRESS_GRACE_SECONDS",
      "address-grace-seconds",
      "SECONDS",
      "Grace period before a removed load balancer address is withdrawn",
      "300",
    ],
    [
      "MERIDIAN_DELETION_GRACE_SECONDS",
      "deletion-grace-seconds",
      "SECONDS",
      "How long the hosts of a deleted Gslb are still answered",
      "0",
    ],
    [
      "MERIDIAN_ADDRESS_FILTER",
      "address-filter",
      "FILTER",
      "Addresses to answer with: networks, !network, public or private",
    ],
    ["POD_NAMESPACE", "pod-namespace", "NAMESPACE", "Namespace of the operator's own objects", "k8gb"],
    [
      "MERIDIAN_LEADER_ELECTION",
      "leader-election",
      "BOOL",
      "Elect a leader, so that several replicas can run",
      "false",
    ],
    [
      "MERIDIAN_LEASE_SECONDS",
      "lease-seconds",
      "SECONDS",
      "How long the DNS server keeps reporting this cluster's targets after the operator stalls",
      "30",
    ],
    [
      "MERIDIAN_SNAPSHOT_FILE",
      "snapshot-file",
      "PATH",
      "Keep a snapshot in this file, to start from during an API server outage; it contains keys",
    ],
    [
      "MERIDIAN_SNAPSHOT_MAX_AGE_SECONDS",
      "snapshot-max-age-seconds",
      "SECONDS",
      "Do not start from an older snapshot; 0 disables the snapshot",
      "3600",
    ],
  ],
  "Memory budget": [
    [
      "MERIDIAN_BUDGET_MIB",
      "budget-mib",
      "MIB",
      "Memory for all hosts, DNSEndpoints and large informer caches; by default it follows the memory limit",
    ],
    [
      "MERIDIAN_BUDGET_NAMESPACE_MIB",
      "budget-namespace-mib",
      "MIB",
      "Limit per namespace; by default 90% of the budget",
    ],
    [
      "MERIDIAN_BUDGET_OBJECT_MIB",
      "budget-object-mib",
      "MIB",
      "Limit per Gslb or DNSEndpoint; by default that of a namespace",
    ],
    [
      "MERIDIAN_BUDGET_CACHE_MIB",
      "budget-cache-mib",
      "MIB",
      "Memory for the informer caches of all namespaces; by default it follows the memory limit",
    ],
    [
      "MERIDIAN_BUDGET_PEER_MIB",
      "budget-peer-mib",
      "MIB",
      "Memory for the zones transferred from one peer; by default it follows the memory limit",
    ],
  ],
  Peers: [
    [
      "EXT_GSLB_CLUSTERS_GEO_TAGS",
      "ext-gslb-clusters-geo-tags",
      "TAGS",
      "Geo tags of the other clusters, such as us,za",
    ],
    [
      "MERIDIAN_GEO_TAGS",
      "geo-tags",
      "MODE",
      "static uses only the listed clusters; dynamic also discovers others",
    ],
    [
      "MERIDIAN_PEERS",
      "peers",
      "PEERS",
      "Peer addresses to use instead of glue records, as geotag=address:port",
    ],
    [
      "MERIDIAN_WITNESSES",
      "witnesses",
      "SERVERS",
      "Witnesses that relay views and probe addresses, as address or address:port",
    ],
    [
      "RECONCILE_REQUEUE_SECONDS",
      "reconcile-requeue-seconds",
      "SECONDS",
      "Interval between polls of each peer",
      "30",
    ],
    ["MERIDIAN_NOTIFY", "notify", "BOOL", "Send and accept NOTIFY messages, in addition to polling", "true"],
    [
      "MERIDIAN_PEER_DEADLINE_MS",
      "peer-deadline-ms",
      "MS",
      "Timeout for a query to a peer or an edge DNS server, including retries",
      "2000",
    ],
    [
      "MERIDIAN_HEARTBEAT_MS",
      "heartbeat-ms",
      "MS",
      "Interval between heartbeats to each peer; 0 leaves failure detection to polling",
      "500",
    ],
    [
      "MERIDIAN_RESTART_WINDOW_SECONDS",
      "restart-window-seconds",
      "SECONDS",
      "How long peers keep this cluster's targets after a planned shutdown; 0 announces none",
      "30",
    ],
    [
      "MERIDIAN_PEER_AUTH",
      "peer-auth",
      "MODE",
      "TSIG authentication of peers: preferred or required",
      "preferred",
    ],
  ],
  "Health checks": [
    [
      "MERIDIAN_HEALTH_CHECK_NETWORKS",
      "health-check-networks",
      "NETWORKS",
      "Networks in which Gslbs may have their addresses checked; without any, checks are off",
    ],
    [
      "MERIDIAN_HEALTH_CHECK_CONCURRENCY",
      "health-check-concurrency",
      "COUNT",
      "Maximum number of checks in progress",
      "32",
    ],
    [
      "MERIDIAN_HEALTH_CHECK_ALLOW",
      "health-check-allow",
      "OPTIONS",
      "Options that checks may use: any of headers, body and proxy-protocol",
    ],
  ],
  "DNS server": [
    [
      "MERIDIAN_RATE_LIMIT",
      "rate-limit",
      "OPTIONS",
      "Response rate limiting: off, or options such as perSecond=5000,slip=2",
    ],
    ["MERIDIAN_TCP", "tcp", "OPTIONS", "TCP limits, such as connectionsPerClientMax=1000"],
    [
      "MERIDIAN_PROXIES",
      "proxies",
      "NETWORKS",
      "Networks of load balancers that send PROXY protocol v2 headers",
    ],
    [
      "MERIDIAN_INTERNAL_NETWORKS",
      "internal-networks",
      "NETWORKS",
      "Networks of the clients that get internal answers",
    ],
    [
      "MERIDIAN_INTERNAL_RESOLVERS",
      "internal-resolvers",
      "NETWORKS",
      "Networks of resolvers that serve both internal and external clients",
    ],
    [
      "MERIDIAN_SHUTDOWN_DELAY_SECONDS",
      "shutdown-delay-seconds",
      "SECONDS",
      "How long to keep answering queries after SIGTERM",
      "5",
    ],
    [
      "MERIDIAN_WEIGHTS",
      "weights",
      "MODE",
      "Weighted answers: choice returns one cluster's addresses; order returns all, sorted by a weighted draw",
      "choice",
    ],
    [
      "MERIDIAN_TXT_TARGETS",
      "txt-targets",
      "MODE",
      "TXT targets of a DNSEndpoint: records returns one record each; strings joins them in one record",
      "records",
    ],
    [
      "MERIDIAN_ACME_NAMESPACES",
      "acme-namespaces",
      "NAMESPACES",
      "Namespaces, besides the operator's, whose DNSEndpoints may hold ACME challenges for any host",
      "cert-manager",
    ],
    [
      "MERIDIAN_RECORD_TTL",
      "record-ttl",
      "SECONDS",
      "TTL of DNSEndpoint records whose recordTTL is unset or 0",
      "60",
    ],
  ],
  Delegation: [
    [
      "MERIDIAN_DNS_ADDRESSES",
      "dns-addresses",
      "ADDRESSES",
      "Public addresses of this cluster's DNS server, for its glue records",
    ],
    [
      "COREDNS_SERVICE_TYPE",
      "core-dns-service-type",
      "TYPE",
      "Type of the DNS Service: ClusterIP, LoadBalancer, NodePort or ExternalName",
      "ClusterIP",
    ],
    ["GLUEA_PREFIX", "glue-a-prefix", "TEXT", "Prefix of the clusters' name server names", "gslb-ns-"],
    ["NS_RECORD_TTL", "ns-record-ttl", "SECONDS", "TTL of the NS and glue records", "30"],
    [
      "ZONE_DELEGATION_RECONCILE_REQUEUE_SECONDS",
      "zone-delegation-reconcile-requeue-seconds",
      "SECONDS",
      "Interval between checks of each delegation",
      "300",
    ],
    [
      "ZONE_DELEGATION_RECOVERY_SECONDS",
      "zone-delegation-recovery-seconds",
      "SECONDS",
      "Maximum backoff before a failed delegation is retried",
      "30",
    ],
    ["EXTDNS_ENABLED", "ext-dns-enabled", "BOOL", "Write the delegation through external-dns", "false"],
  ],
  "RFC 2136": [
    [
      "MERIDIAN_RFC2136_SERVERS",
      "rfc2136-servers",
      "SERVERS",
      "Write the delegation by dynamic update to these primary servers, as host or host:port",
    ],
    ["MERIDIAN_RFC2136_KEY_FILE", "rfc2136-key-file", "PATH", "File of TSIG keys that sign the updates"],
    [
      "MERIDIAN_RFC2136_KEYS",
      "rfc2136-keys",
      "KEYS",
      "Name of the TSIG key for each parent zone, as zone=key",
    ],
    ["MERIDIAN_RFC2136_UNSIGNED", "rfc2136-unsigned", "BOOL", "Send updates without TSIG", "false"],
  ],
  Infoblox: [
    [
      "INFOBLOX_GRID_HOST",
      "infoblox-grid-host",
      "HOST",
      "Write the delegation to the Infoblox grid at this host name or IPv4 address",
    ],
    ["INFOBLOX_WAPI_PORT", "infoblox-wapi-port", "PORT", "WAPI HTTPS port", "443"],
    ["INFOBLOX_WAPI_USERNAME", "infoblox-wapi-username", "NAME", "WAPI user name"],
    [
      "INFOBLOX_WAPI_PASSWORD",
      "infoblox-wapi-password",
      "TEXT",
      "WAPI password; avoid the flag, which shows in the process list",
    ],
    [
      "INFOBLOX_WAPI_VERSION",
      "infoblox-wapi-version",
      "VERSION",
      "WAPI version, with or without the v",
      "v2",
    ],
    [
      "INFOBLOX_HTTP_REQUEST_TIMEOUT",
      "infoblox-http-request-timeout",
      "SECONDS",
      "Timeout for a WAPI request",
      "20",
    ],
    ["INFOBLOX_DNS_VIEW", "infoblox-dns-view", "VIEW", "DNS view to write the delegation to", "default"],
    [
      "MERIDIAN_INFOBLOX_CA_FILE",
      "infoblox-ca-file",
      "PATH",
      "PEM file of CAs to verify the grid's certificate with, instead of the system's",
    ],
    [
      "MERIDIAN_INFOBLOX_SERVER_NAME",
      "infoblox-server-name",
      "HOST",
      "Name to verify in the grid's certificate, instead of the grid host",
    ],
    [
      "MERIDIAN_INFOBLOX_CERT_SHA256",
      "infoblox-cert-sha256",
      "HASHES",
      "Accept only grid certificates with these SHA-256 fingerprints",
    ],
    [
      "MERIDIAN_INFOBLOX_IGNORE_OTHER_VIEWS",
      "infoblox-ignore-other-views",
      "BOOL",
      "Allow other DNS views to hold a different delegation of the zone",
      "false",
    ],
  ],
  GeoIP: [
    [
      "MERIDIAN_GEOIP_DATABASE",
      "geoip-database",
      "PATH",
      "MaxMind database that locates clients and targets",
    ],
    ["MERIDIAN_GEOIP_FIELDS", "geoip-fields", "PATHS", "Database fields to compare, in order", "datacenter"],
    [
      "MERIDIAN_GEOIP_CONFIG_MAP",
      "geoip-config-map",
      "NAME",
      "ConfigMap with a geo map of networks, countries and continents",
      "meridian-geo-map",
    ],
    ["MERIDIAN_GEOIP_MAP", "geoip-map", "PATH", "Geo map file to use instead of the ConfigMap"],
    [
      "MERIDIAN_GEOIP_RESOLVERS",
      "geoip-resolvers",
      "NETWORKS",
      "Trust EDNS Client Subnet only from resolvers in these networks",
    ],
  ],
  Monitoring: [
    [
      "METRICS_ADDRESS",
      "metrics-address",
      "ADDR:PORT",
      "Listen address for /metrics, /healthz and /readyz",
      "0.0.0.0:8080",
    ],
    ["LOG_LEVEL", "log-level", "LEVEL", "Log level: trace, debug, info, warn or error", "info"],
    [
      "LOG_FORMAT",
      "log-format",
      "FORMAT",
      "Log format: simple (text on stderr) or json (on stdout)",
      "simple",
    ],
    ["TRACING_ENABLED", "tracing-enabled", "BOOL", "Export OpenTelemetry traces", "false"],
    [
      "TRACING_SAMPLING_RATIO",
      "tracing-sampling-ratio",
      "RATIO",
      "Fraction of traces to keep, from 0 to 1",
      "1",
    ],
    [
      "OTEL_EXPORTER_OTLP_ENDPOINT",
      "otel-exporter-otlp-endpoint",
      "ADDR:PORT",
      "OTLP/HTTP collector, as host:port or a URL; other OTEL_* variables also apply",
      "localhost:4318",
    ],
  ],
  "Deprecated settings": [
    ["EDGE_DNS_SERVER", "edge-dns-server", "HOST", "Deprecated: use EDGE_DNS_SERVERS"],
    ["EDGE_DNS_SERVER_PORT", "edge-dns-server-port", "PORT", "Deprecated: add the port to EDGE_DNS_SERVERS"],
    ["MERIDIAN_PEER_PROOF", "peer-proof", "MODE", "Deprecated: use MERIDIAN_PEER_AUTH"],
  ],
  [ignoredGroup]: [
    ["COREDNS_EXPOSED", "core-dns-exposed", "BOOL", "Ignored, as in k8gb"],
    [
      "INFOBLOX_HTTP_POOL_CONNECTIONS",
      "infoblox-http-pool-connections",
      "N",
      "Ignored: each WAPI session has its own connection",
    ],
    ["NO_COLOR", "no-color", "BOOL", "Ignored: logs are never coloured"],
  ],
};

const secretVariables: readonly string[] = ["INFOBLOX_WAPI_PASSWORD"];

/** Every setting of the operator, ordered by group. */
export const settingDefinitions: readonly DocumentedSetting[] = Object.entries(groups).flatMap(
  ([group, rows]) =>
    rows.map(([variable, flag, value, description, fallback]) => ({
      variable,
      flag,
      value,
      group,
      description,
      ...(fallback === undefined
        ? { help: description }
        : { help: `${description} (default ${fallback})`, default: fallback }),
      ...(secretVariables.includes(variable) ? { isSecret: true } : {}),
      ...(group === ignoredGroup ? { isIgnored: true } : {}),
    })),
);

/** The key of a setting in the config file: its flag in camelCase, such as `nsRecordTtl`. */
export function settingKey({ flag }: SettingDefinition): string {
  return flag.replace(/-([a-z0-9])/g, (_all, letter: string) => letter.toUpperCase());
}
