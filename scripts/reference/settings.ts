import { rateLimitRanges, tcpLimitRanges, type OptionRange } from "@meridian/dns";
import { settingDefinitions, settingKey } from "@meridian/gslb";
import { blocks, code, plain, table } from "./markdown.ts";

const rateLimitOptions: Readonly<Record<keyof typeof rateLimitRanges, string>> = {
  perSecond: "Identical responses per second for each client prefix.",
  errorsPerSecond: "Error responses, such as REFUSED, per second for each client prefix.",
  slip: "Truncate every Nth limited response, so that real clients retry over TCP. 0 drops them all.",
  ipv4PrefixBits: "Length of the prefix within which IPv4 clients share a limit.",
  ipv6PrefixBits: "The same for IPv6 clients.",
  accountsMax:
    "Entries in the rate table, rounded up to a power of two. Each takes 16 bytes; the default is 65,536.",
  logOnly: "Count the responses that would be limited, and send them anyway.",
  exemptLoopback: "Never limit 127.0.0.0/8 and ::1.",
};

const tcpOptions: Readonly<Record<keyof typeof tcpLimitRanges, string>> = {
  idleMs: "Idle timeout, in milliseconds.",
  connectionsMax:
    "Open connections. At the limit, a new connection replaces the one that has been idle longest.",
  connectionsPerClientMax: "Open connections for each IPv4 address or IPv6 /64. Proxies are exempt.",
  questionsMax: "Queries per connection. Unlimited by default.",
  questionOctetsMax:
    "Size limit of a query, in bytes. A larger one resets the connection. Under a memory limit below 256 MiB, the operator's default is 4,096.",
};

/** What the manual adds to a setting's `--help` text, by variable. */
export const settingNotes: Readonly<Record<string, string>> = {
  DNS_ZONES: "The operator creates a ZoneDelegation for each.",
  EDGE_DNS_SERVERS: "Required, unless `MERIDIAN_PEERS` lists every peer.",
  CLUSTER_EXPOSED_IPS:
    "Applies to applications and to the DNS server. A Gslb's address [annotations](annotations.md) take precedence.",
  MERIDIAN_ADDRESS_GRACE_SECONDS:
    "Applies while the referenced object still exists. 0 withdraws the address at once.",
  MERIDIAN_DELETION_GRACE_SECONDS:
    "The default of the annotation `meridian/deletion-grace`. See [Guard against mistakes](../guards.md).",
  MERIDIAN_ADDRESS_FILTER: "The default of the [annotation](annotations.md) `meridian/address-filter`.",
  MERIDIAN_INTERNAL_NETWORKS:
    "A query from these networks is internal, unless it has a client subnet outside them. Do not include a load balancer or forwarder that hides the addresses of external clients.",
  MERIDIAN_INTERNAL_RESOLVERS:
    "Their queries are internal only with a client subnet inside `MERIDIAN_INTERNAL_NETWORKS`. They must not forward a client subnet that an external client supplies.",
  MERIDIAN_LEADER_ELECTION:
    "Every replica answers DNS and maintains the delegation. The holder of the Lease `meridian-operator` writes Gslb statuses and DNSEndpoints.",
  MERIDIAN_LEASE_SECONDS:
    "After that, peers get SERVFAIL and `/readyz` fails. Clients still get the last answers.",
  MERIDIAN_SNAPSHOT_FILE:
    "An absolute path, and a different one for each replica. See [Snapshot](../snapshot.md).",
  EXT_GSLB_CLUSTERS_GEO_TAGS: "May include this cluster's own tag.",
  MERIDIAN_GEO_TAGS:
    "Defaults to `dynamic` if no other cluster is listed and the provider is RFC 2136 or Infoblox, and to `static` otherwise. With `dynamic`, geo tags must be lower case.",
  MERIDIAN_PEERS:
    "Each tag must be a peer in `EXT_GSLB_CLUSTERS_GEO_TAGS`, not this cluster, and may be repeated. The port defaults to 53.",
  MERIDIAN_WITNESSES: "The port defaults to 53. See [Run a witness](../witness.md).",
  RECONCILE_REQUEUE_SECONDS:
    "With 0, peers are still polled every 30 seconds, so that an outage is detected.",
  MERIDIAN_PEER_DEADLINE_MS:
    "A peer that was reachable is queried at least twice before it counts as unreachable.",
  MERIDIAN_PEER_AUTH:
    "`required` ignores peers that do not authenticate with the [shared key](../security.md), which includes every k8gb cluster. It has no effect without a key.",
  MERIDIAN_RATE_LIMIT: "Enabled by default. See the [options](#rate-limit-and-tcp-options).",
  MERIDIAN_TCP: "See the [options](#rate-limit-and-tcp-options).",
  MERIDIAN_SHUTDOWN_DELAY_SECONDS: "SIGINT or a second signal stops the operator at once.",
  MERIDIAN_WEIGHTS: "`order` is k8gb's behaviour, which resolvers defeat by reordering the records.",
  MERIDIAN_TXT_TARGETS: "`strings` is k8gb's behaviour.",
  MERIDIAN_DNS_ADDRESSES: "Takes precedence over `CLUSTER_EXPOSED_IPS`.",
  COREDNS_SERVICE_TYPE:
    "Unless addresses are configured, `LoadBalancer` takes the glue addresses from that Service, and the other types from the Ingress labelled `k8gb.io/ip-source=true`.",
  GLUEA_PREFIX: "Must be the same in every cluster. An empty value means no prefix.",
  ZONE_DELEGATION_RECONCILE_REQUEUE_SECONDS: "0 turns the periodic reconcile off.",
  ZONE_DELEGATION_RECOVERY_SECONDS: "0 means the default.",
  EXTDNS_ENABLED: "Only one provider can be set: external-dns, RFC 2136 or Infoblox.",
  MERIDIAN_RFC2136_SERVERS: "The value `soa` uses the primary named in each parent zone's SOA record.",
  MERIDIAN_RFC2136_KEY_FILE:
    "Adds to the keys in Secrets labelled `meridian/dns-keys=parent`. Reloaded when it changes.",
  MERIDIAN_RFC2136_KEYS: "Needed only if there are several keys.",
  MERIDIAN_RFC2136_UNSIGNED: "For a primary that authorizes updates by source address.",
  INFOBLOX_GRID_HOST:
    "Requires a user name and a password. `HTTPS_PROXY` and `NO_PROXY` apply. See [Infoblox](../infoblox.md).",
  MERIDIAN_INFOBLOX_CA_FILE: "Reloaded when it changes.",
  MERIDIAN_INFOBLOX_CERT_SHA256: "Cannot be combined with `MERIDIAN_INFOBLOX_CA_FILE`.",
  MERIDIAN_GEOIP_DATABASE: "Reloaded when it changes.",
  MERIDIAN_GEOIP_FIELDS: "Each is a dotted path, as in `country.iso_code,continent.code`.",
  MERIDIAN_GEOIP_CONFIG_MAP: "It must be in `POD_NAMESPACE` and have the key `geo.yaml`.",
  MERIDIAN_GEOIP_RESOLVERS: "By default, every resolver is trusted.",
  METRICS_ADDRESS: "`0.0.0.0` includes IPv6.",
  LOG_LEVEL: "`trace` is the same as `debug`.",
  OTEL_EXPORTER_OTLP_ENDPOINT: "See [Monitoring](../monitoring.md).",
};

const introduction = `# Settings

The settings of \`meridian operator\`. Each can be a flag, an environment variable or a key in the YAML file given with
\`--config\`, in that order of precedence. An empty variable counts as unset, except \`GLUEA_PREFIX\`. With Helm, use the
[chart values](chart-values.md), and \`meridian.extraEnv\` for settings that have none.

In flags and variables, lists are separated by commas, and \`DNS_ZONES\` by semicolons. In the file, they can also be YAML lists, and \`rateLimit\` and \`tcp\`
can be maps:

\`\`\`yaml
# operator.yaml
clusterGeoTag: eu
extGslbClustersGeoTags: [us]
edgeDnsServers: ["192.0.2.53:53"]
dnsZones:
  - parentZone: example.com
    loadBalancedZone: cloud.example.com
    dnsZoneNegTTL: 30
rateLimit:
  perSecond: 5000
\`\`\`

The operator reports all invalid settings at once, each with its variable, flag or line. It reloads the file when the file
changes or on SIGHUP, and keeps answering queries meanwhile. If the new file is invalid, the old settings stay in effect.
Changes to \`rateLimit\`, \`tcp\`, \`proxies\`, \`shutdownDelaySeconds\` and the [monitoring](#monitoring) settings need a restart.`;

function row(setting: (typeof settingDefinitions)[number]): readonly string[] {
  const { variable, flag, value, description } = setting;
  return [
    [variable, `--${flag} ${value}`, settingKey(setting)].map(code).join("<br>"),
    code(setting.default),
    `${plain(description)}. ${settingNotes[variable] ?? ""}`,
  ];
}

function optionsTable(
  key: string,
  ranges: Readonly<Record<string, OptionRange>>,
  descriptions: Readonly<Record<string, string>>,
): string {
  const values = (range: OptionRange): string => {
    if (range === "boolean") return "true or false";
    return range.max === Number.MAX_SAFE_INTEGER ? `${range.min} or more` : `${range.min} to ${range.max}`;
  };
  const rows = Object.entries(ranges).map(([name, range]) => [
    code(name),
    values(range),
    descriptions[name]!,
  ]);
  return table([`Option of ${code(key)}`, "Values", "Description"], rows);
}

export function settingsPage(): string {
  const groups = new Set(settingDefinitions.map(({ group }) => group));
  return blocks(
    introduction,
    ...[...groups].flatMap((name) => [
      `## ${name}`,
      table(
        ["Variable, flag and file key", "Default", "Description"],
        settingDefinitions.filter(({ group }) => group === name).map(row),
      ),
    ]),
    "## Rate limit and TCP options",
    "The defaults are those of the [standalone DNS server](../dns-server.md).",
    optionsTable("rateLimit", rateLimitRanges, rateLimitOptions),
    optionsTable("tcp", tcpLimitRanges, tcpOptions),
  );
}
