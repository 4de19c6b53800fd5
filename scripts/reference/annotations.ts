import { policyAnnotations } from "@meridian/gslb/internal";
import { blocks, code, table } from "./markdown.ts";

// pages.test.ts fails if these keys differ from the meridian and k8gb keys in the code.

type Row = readonly [key: string, object: string, description: string];

const sections: Readonly<Record<string, readonly Row[]>> = {
  "Annotations that you set": [
    [
      "k8gb.io/exposed-hostnames",
      "Gslb",
      "Comma-separated host names whose addresses are published for this cluster. Takes precedence over every other source of addresses.",
    ],
    [
      "k8gb.io/exposed-ip-addresses",
      "Gslb, annotated Ingress",
      "Comma-separated IPv4 and IPv6 addresses to publish for this cluster, instead of `CLUSTER_EXPOSED_IPS` or the referenced object's.",
    ],
    [
      "k8gb.io/hostname",
      "Gslb",
      "The host to balance. Required if the Gslb refers to a Service, TCPRoute or UDPRoute.",
    ],
    [
      "meridian/assume-healthy",
      "Gslb, annotated Ingress",
      '`"true"` counts backends that cannot be checked, such as a host outside the cluster, as healthy.',
    ],
    [
      "meridian/ignore-data-plane-status",
      "Gslb, annotated Ingress",
      '`"true"` turns off the health checks of the Gateway or ingress controller.',
    ],
    ...Object.entries(policyAnnotations()).map(([key, text]): Row => [key, "Gslb, annotated Ingress", text]),
    [
      "meridian/min-ready",
      "Gslb, annotated Ingress",
      "The number or share of a Service's endpoints that must be ready, such as `3` or `50%`.",
    ],
    [
      "meridian/deletion-grace",
      "Gslb, annotated Ingress",
      "How long the hosts are [still answered after the Gslb is deleted](../guards.md#keep-answering-after-a-deletion), such as `30m`. `0` overrides the fleet's default.",
    ],
    [
      "meridian/health-check",
      "Gslb, annotated Ingress",
      "`http`, `https`, `grpc`, `grpcs` or `tcp`. Probes this cluster's addresses, and withdraws those that fail. See [Health checks](../health-checks.md).",
    ],
    [
      "meridian/health-check-port",
      "Gslb, annotated Ingress",
      "The port to probe. Defaults to 80, or 443 for `https` and `grpcs`; required for `tcp`.",
    ],
    [
      "meridian/health-check-path",
      "Gslb, annotated Ingress",
      "The path and query to request. Defaults to `/`.",
    ],
    [
      "meridian/health-check-host",
      "Gslb, annotated Ingress",
      "The Host header and TLS server name. Defaults to the balanced host.",
    ],
    [
      "meridian/health-check-status-codes",
      "Gslb, annotated Ingress",
      "Accepted status codes and ranges, such as `200-299,401`. Defaults to `200-399`.",
    ],
    [
      "meridian/health-check-verify-certificate",
      "Gslb, annotated Ingress",
      '`"false"` accepts any certificate in an `https` or `grpcs` check.',
    ],
    [
      "meridian/health-check-headers",
      "Gslb, annotated Ingress",
      "Request headers, one `Name: value` per line. The administrator must allow `headers`.",
    ],
    [
      "meridian/health-check-body",
      "Gslb, annotated Ingress",
      "Text that the response body must contain. The administrator must allow `body`.",
    ],
    [
      "meridian/health-check-grpc-service",
      "Gslb, annotated Ingress",
      "The service that a `grpc` or `grpcs` check asks about. Defaults to the server as a whole.",
    ],
    [
      "meridian/health-check-proxy-protocol",
      "Gslb, annotated Ingress",
      "`v1` or `v2`. Starts each probe with a PROXY protocol header. The administrator must allow `proxy-protocol`.",
    ],
    [
      "meridian/health-check-from-outside",
      "Gslb, annotated Ingress",
      '`"true"` has peers and witnesses [probe the addresses too](../health-checks.md#check-from-outside-the-cluster).',
    ],
    [
      "meridian/health-check-interval",
      "Gslb, annotated Ingress",
      "The time between probes, from `1s` to `5m`. Defaults to `5s`.",
    ],
    [
      "meridian/health-check-timeout",
      "Gslb, annotated Ingress",
      "The timeout of a probe, from `100ms` to `10s`. Defaults to `2s`.",
    ],
    [
      "meridian/health-check-rise",
      "Gslb, annotated Ingress",
      "Consecutive passed probes that restore an address, from 1 to 10. Defaults to 2.",
    ],
    [
      "meridian/health-check-fall",
      "Gslb, annotated Ingress",
      "Consecutive failed probes that withdraw an address, from 1 to 10. Defaults to 3.",
    ],
    [
      "k8gb.io/strategy",
      "Ingress",
      "`roundRobin`, `failover` or `geoip`. Makes this an annotated Ingress: the operator creates a Gslb for it, and deletes the Gslb when the annotation is removed.",
    ],
    ["k8gb.io/primary-geotag", "Annotated Ingress", "The Gslb's `primaryGeoTag`. Required for `failover`."],
    ["k8gb.io/dns-ttl-seconds", "Annotated Ingress", "The Gslb's `dnsTtlSeconds`. Defaults to 30."],
  ],
  "Labels that you set": [
    [
      "meridian/drain",
      "ConfigMap",
      "Any value but `false` makes a ConfigMap in the operator's namespace a [drain](../drain.md).",
    ],
    [
      "meridian/failback",
      "ConfigMap",
      "Any value but `false` makes a ConfigMap in the operator's namespace a [failback request](../failback.md#the-configmap).",
    ],
    [
      "k8gb.io/ip-source",
      "Ingress",
      "`true` makes this Ingress's addresses the DNS server's glue addresses, unless addresses are configured or the DNS Service is a LoadBalancer. See [Expose DNS](../expose-dns.md).",
    ],
    [
      "k8gb.io/dnstype",
      "DNSEndpoint",
      "`local` makes this cluster's DNS server serve the records. `extdns` marks a delegation for external-dns. The operator sets it, also as an annotation, on the DNSEndpoints that it writes.",
    ],
    [
      "k8gb.absa.oss/dnstype",
      "DNSEndpoint",
      "The legacy name of `k8gb.io/dnstype`. The operator reads and writes both.",
    ],
    [
      "k8gb.io/migration-requested",
      "Legacy Gslb",
      "`true` migrates the Gslb to the `k8gb.io` API group. See [Migrate from k8gb](../from-k8gb.md).",
    ],
    [
      "meridian/dns-keys",
      "Secret in `POD_NAMESPACE`",
      "What the Secret holds: `tsig` (keys for peers), `parent` (keys for RFC 2136 updates), `cookies` (DNS cookie secrets), `dnssec` (signing keys) or `unsigned` (zones to stop signing). See [Security](../security.md).",
    ],
    [
      "app.kubernetes.io/name",
      "Service in `POD_NAMESPACE`",
      "`coredns` marks the DNS Service, through which the operator finds its public address and its other replicas. The chart sets it.",
    ],
    [
      "node.kubernetes.io/exclude-from-external-load-balancers",
      "Node",
      "Leaves the node out of the addresses of a NodePort Service.",
    ],
  ],
  "Annotations that Meridian sets": [
    [
      "meridian/adopted",
      "Gslb",
      "The Gslb existed before its annotated Ingress adopted it, so it is kept when `k8gb.io/strategy` is removed.",
    ],
    [
      "meridian/configured-zone",
      "ZoneDelegation",
      "The `DNS_ZONES` entry that was last applied. It lets the operator apply later changes of the setting and keep manual edits.",
    ],
    [
      "meridian/decisions",
      "DNSEndpoint",
      "The inputs of the decision behind each host's records, as JSON. See [Published state](../published-state.md).",
    ],
    [
      "meridian/deleted-gslb, meridian/deleted-at, meridian/answered-until",
      "DNSEndpoint",
      "The deleted Gslb whose answers the object shows, and the start and end of its [grace period](../guards.md).",
    ],
    [
      "meridian/saved-at",
      "ConfigMap",
      "When a [standing](../agreement.md#where-the-standing-is-stored) was written, so that replicas recognize an older copy.",
    ],
    [
      "meridian/unsaved",
      "Lease",
      "The [standing](../agreement.md#where-the-standing-is-stored) ConfigMaps that the leader has not managed to write yet.",
    ],
    [
      "meridian/drain-name-server",
      "ConfigMap",
      "`true` if a drain [includes the name server](../drain.md#drain-the-name-server-too). You can also set it yourself.",
    ],
    [
      "meridian/drain-over, meridian/undrain-over, meridian/start-share",
      "ConfigMap",
      "A drain's [gradual move](../rules/traffic.md#gradual-moves). You can also set them yourself.",
    ],
    [
      "meridian/drained-by, meridian/drained-at",
      "ConfigMap",
      "Who made a [drain](../drain.md#the-configmap) with `meridian drain`, and when.",
    ],
    [
      "meridian/deletion-grace",
      "ConfigMap",
      "As a label, marks the operator's store of the Gslbs that have a grace period.",
    ],
    [
      "meridian/delegated",
      "ZoneDelegation",
      "The delegations written for this object, as `parent:zone` separated by `;`. It lets the operator withdraw the old one after a rename.",
    ],
    [
      "meridian/left-delegation",
      "DNSEndpoint",
      "This cluster has left the delegation, but keeps the NS records for the other clusters, because its external-dns may own them. The value is the parent zone.",
    ],
    ["meridian/zone", "DNSEndpoint", "The zone of a DNSEndpoint labelled `meridian/fleet-hosts`."],
    ["meridian/ignored-values", "Deployment", "The Helm values that the chart ignored."],
  ],
  "Labels that Meridian sets": [
    ["app.k8gb.io/managed-by", "Ingress", "`gslb` on an Ingress created from a Gslb's `spec.ingress`."],
    [
      "k8gb.io/migrated-to-k8gb-io",
      "Legacy Gslb",
      "`true` once the Gslb has been migrated. It is ignored from then on.",
    ],
    [
      "meridian/fleet-hosts",
      "DNSEndpoint",
      "`true` on the stored records of hosts that have a Gslb only in other clusters. The `providerSpecific` entry `meridian/policy` holds each host's strategy.",
    ],
    [
      "meridian/replicas",
      "Service",
      "On the DNS Service: how many replicas there should be. Fewer are [reported](../published-state.md#cluster-state).",
    ],
    [
      "meridian/standing",
      "ConfigMap",
      "`true` on the ConfigMaps that store the cluster's [standing](../agreement.md#where-the-standing-is-stored).",
    ],
    [
      "app.kubernetes.io/managed-by",
      "ConfigMap, Secret, DNSEndpoint",
      "`meridian` on the objects in which the operator persists its state.",
    ],
  ],
  Finalizers: [
    [
      "k8gb.io/finalizer",
      "ZoneDelegation",
      "Keeps the object until its delegation has been withdrawn. Added only with a provider.",
    ],
    [
      "k8gb.io/legacy-migration-protection",
      "Legacy Gslb",
      "Keeps the Gslb until its DNSEndpoint and Ingress have been handed over to the `k8gb.io` Gslb.",
    ],
  ],
};

/** Every key that the page describes. `meridian/policy` is part of the row of `meridian/fleet-hosts`. */
export const documentedKeys: readonly string[] = [
  ...Object.values(sections).flatMap((rows) => rows.map(([key]) => key)),
  "meridian/policy",
];

export function annotationsPage(): string {
  return blocks(
    "# Annotations and labels",
    `The annotations, labels and finalizers that Meridian reads or writes. [References and health](../references.md) shows how
the annotations are used, and which ingress-nginx and AWS Load Balancer Controller annotations affect a host's health.`,
    ...Object.entries(sections).flatMap(([title, rows]) => [
      `## ${title}`,
      table(
        ["Key", "Object", "Description"],
        rows.map(([key, ...rest]) => [code(key), ...rest]),
      ),
    ]),
  );
}
