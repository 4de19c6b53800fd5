import { events } from "./events.ts";
import { blocks, code, table } from "./markdown.ts";

// pages.test.ts fails if these reasons differ from those in the code.

interface Condition {
  readonly type: string;
  readonly about: string;
  readonly reasons: readonly (readonly [
    reason: string,
    status: "True" | "False" | "Unknown",
    meaning: string,
    action?: string,
  ])[];
}

const gslbConditions: readonly Condition[] = [
  {
    type: "Accepted",
    about:
      "Whether the spec is valid and the Gslb may use its hosts. A rejected host does not affect other hosts or Gslbs.",
    reasons: [
      ["Accepted", "True", "The spec is valid and there are no host conflicts."],
      [
        "AcceptedWithWarnings",
        "True",
        "A failover Gslb has no usable primary, or its failover order does not start with `primaryGeoTag`; a `meridian/` annotation is unknown; or a host has both private and public addresses.",
        "Correct `primaryGeoTag` or the annotation's name, or set `meridian/address-filter`. See also `NoPrimary` under [StrategyEffective](#strategyeffective).",
      ],
      [
        "InvalidSpec",
        "False",
        "A field of `spec.strategy` is invalid. The [last valid strategy](../guards.md#an-invalid-strategy) stays in effect, if there is one.",
        "Correct the field that the message names.",
      ],
      [
        "HostInvalid",
        "False",
        "A host is not a valid DNS name, is too long, or uses a reserved name such as `localtargets-*`.",
        "Rename the host.",
      ],
      [
        "HostOutsideZones",
        "False",
        "A host is not in any load-balanced zone.",
        "Rename the host, or add the zone to `DNS_ZONES` or as a ZoneDelegation.",
      ],
      [
        "HostConflict",
        "False",
        "Another Gslb has the host. The older one wins, unless it refers to a canary Ingress.",
        "Remove the host from one of them.",
      ],
      [
        "OverBudget",
        "False",
        "The Gslb exceeds the [memory budget](../budget.md). It keeps the hosts in its status, and gets no new ones.",
        "Remove hosts or addresses, or raise the limits that the message names.",
      ],
      [
        "TooManyRecords",
        "False",
        "The Gslb's hosts times this cluster's addresses exceed 50,000. New hosts are rejected, and served ones use only the first addresses.",
        "Split the Gslb, or expose fewer addresses.",
      ],
      [
        "InvalidAnnotation",
        "False",
        "A traffic annotation is invalid and is ignored. The hosts keep answering.",
        "Correct the annotation that the message names.",
      ],
      [
        "UnknownCluster",
        "False",
        "The weights or the failover order have a geo tag that is not a configured cluster. That entry is ignored.",
        "Remove the entry, or add the tag to `EXT_GSLB_CLUSTERS_GEO_TAGS`.",
      ],
      ["NoHosts", "False", "The referenced object has no hosts.", "Add a host to its rules or hostnames."],
      [
        "Superseded",
        "False",
        "This legacy Gslb is ignored, because it was migrated or a `k8gb.io` Gslb has the same name.",
        "Edit the `k8gb.io` Gslb, or create it if it is missing.",
      ],
    ],
  },
  {
    type: "ResolvedRefs",
    about:
      "Whether the referenced object, its backends and this cluster's addresses were found. [References and health](../references.md)\nhas the rules. With several problems, the reason is that of the first and the message lists all.",
    reasons: [
      ["ResolvedRefs", "True", "Everything was found. The message names the source of the addresses."],
      [
        "NotFound",
        "False",
        "The referenced object does not exist, or the selector matches nothing.",
        "Create the object, or correct `spec.resourceRef`.",
      ],
      [
        "NotExactlyOne",
        "False",
        "The selector matches several objects. The last known hosts and addresses stay in use.",
        "Narrow the selector, or refer by name.",
      ],
      [
        "UnsupportedKind",
        "False",
        "The `apiVersion` or `kind` of `spec.resourceRef` is not supported.",
        "Use a kind that the message lists.",
      ],
      [
        "InvalidReference",
        "False",
        "The reference is missing or incomplete, `k8gb.io/hostname` is needed, or the API server rejected the embedded Ingress.",
        "Correct the field that the message names.",
      ],
      [
        "NotOwned",
        "False",
        "An Ingress with the Gslb's name has another owner and differs from `spec.ingress`.",
        "Refer to it with `spec.resourceRef`, or rename one of them.",
      ],
      [
        "KindNotServed",
        "False",
        "The CRD of the referenced kind is not installed.",
        "Install that kind's CRDs.",
      ],
      [
        "KindUnreadable",
        "False",
        "The operator cannot list a kind that it needs, or ignores the object because of the cache budget. The last known hosts and addresses stay in use.",
        "Check its RBAC permissions, and the [chart value](../references.md#kinds) that grants them, or free room in the [informer caches](../budget.md#informer-caches).",
      ],
      [
        "TooComplex",
        "False",
        "The referenced object or the selector is [too complex](../limits.md#complex-references) to resolve, or its new Services exceed the [memory budget](../budget.md).",
        "Simplify it, or split it between several Gslbs. For the budget, follow the `Accepted` condition.",
      ],
      [
        "RefNotPermitted",
        "False",
        "A route's backend is in another namespace, and no ReferenceGrant allows it.",
        "Create a ReferenceGrant in the backend's namespace.",
      ],
      [
        "NoMatchingListenerHostname",
        "False",
        "No Gateway listener or Istio server accepts a host.",
        "Compare the route's hosts, `sectionName` and port with the Gateway's.",
      ],
      [
        "RouteNotAccepted",
        "False",
        "No parent Gateway or OpenShift router accepts the route.",
        "Check the route's status and the listener's `allowedRoutes`.",
      ],
      [
        "RouteInvalid",
        "False",
        "The route's controller reports that it cannot serve some or all rules. The host is withdrawn only if that includes its main rule.",
        "Correct what the controller's message names.",
      ],
      ["PortNotFound", "False", "A backend uses a port that its Service does not have.", "Correct the port."],
      [
        "InvalidBackend",
        "False",
        "An AWS load balancer action, an Istio delegate, a TraefikService or an included HTTPProxy is missing or malformed.",
        "Correct the annotation or object that the message names.",
      ],
      [
        "InvalidAnnotation",
        "False",
        "A boolean `meridian/` annotation has another value, and is ignored.",
        'Set it to `"true"` or `"false"`.',
      ],
      [
        "BackendUnverifiable",
        "False",
        "A host is unhealthy only because the health of a backend cannot be checked.",
        'If that backend serves the host, annotate the Gslb with `meridian/assume-healthy: "true"`.',
      ],
      [
        "DataPlaneUnavailable",
        "False",
        "The Gateway or ingress controller is down, so some or all of this cluster's addresses are withdrawn.",
        "Check the Pods behind the Service that the message names, or the Gateway's status.",
      ],
      [
        "ExposedAddressesUnresolved",
        "False",
        "An address is invalid or cannot be determined, or a load balancer's host name does not resolve.",
        "Check the address [annotations](annotations.md) and `EDGE_DNS_SERVERS`.",
      ],
      [
        "AddressesMissing",
        "False",
        "The referenced object no longer reports its addresses. They are kept for `MERIDIAN_ADDRESS_GRACE_SECONDS`.",
        "Check the ingress or Gateway controller before the grace period ends.",
      ],
    ],
  },
  {
    type: "Programmed",
    about: "Whether the Gslb's DNSEndpoint has the current records.",
    reasons: [
      ["Programmed", "True", "The DNSEndpoint is up to date."],
      ["NothingToPublish", "False", "There are no records to publish.", "See `Accepted` and `ResolvedRefs`."],
      [
        "DNSEndpointNotOwned",
        "False",
        "A DNSEndpoint with the Gslb's name has another controller, or static records that the Gslb would overwrite.",
        "Rename the Gslb, or delete that DNSEndpoint after moving any records that you need.",
      ],
      [
        "RecordRefused",
        "False",
        "The DNS server cannot serve a record, for example because an older DNSEndpoint has its name, or a host has more addresses than a record set holds.",
        "Delete or correct the DNSEndpoint that the message names, or expose fewer addresses.",
      ],
      [
        "TooManyPeerAddresses",
        "False",
        "The peers' addresses exceed the [memory budget](../budget.md#addresses-from-dns), so this cluster keeps only some of the addresses of the largest hosts. They still fail over.",
        "Expose fewer addresses at the peer, or raise the operator's memory budget.",
      ],
      [
        "WriteRefused",
        "False",
        "The API server rejected the DNSEndpoint, or it has too many labels or annotations. The hosts are still answered; only the object is out of date. If the status is too large as well, see `StatusTooLarge`.",
        "Check admission policies, quotas and RBAC permissions. If the request is too large, split the hosts across several Gslbs.",
      ],
      [
        "StatusTooLarge",
        "False",
        "The status exceeds the API server's size limit. The hosts are still answered, but `healthyRecords` lists one address per host. If that is too large as well, the status lists no new hosts. After a restart at a full memory budget, unlisted hosts can be refused.",
        "Split the hosts across several Gslbs.",
      ],
    ],
  },
  {
    type: "Healthy",
    about:
      "Whether this cluster can serve the hosts. A host that it cannot serve is still answered with the addresses of healthy peers.",
    reasons: [
      ["Healthy", "True", "Every host has healthy backends and an address."],
      [
        "Unhealthy",
        "False",
        "No host is healthy in this cluster.",
        "Check the Services that the message names and their Pods' readiness, or the health check that it names.",
      ],
      ["PartlyUnhealthy", "False", "Some hosts are unhealthy in this cluster.", "As for `Unhealthy`."],
      [
        "NoAddress",
        "False",
        "A host has healthy backends, but this cluster has no address to publish for it.",
        "Check the referenced object's `status.loadBalancer`. If no controller sets it, annotate the Gslb with `k8gb.io/exposed-ip-addresses`.",
      ],
      ["NoHosts", "Unknown", "No host is accepted.", "See `Accepted` and `ResolvedRefs`."],
    ],
  },
  {
    type: "HealthChecksPassing",
    about:
      "Whether this cluster's addresses pass the Gslb's [active health check](../health-checks.md). Absent if it has none.",
    reasons: [
      [
        "HealthChecksPassing",
        "True",
        "No address is failing. Some may have no verdict yet, and none is checked while the referenced object is missing.",
      ],
      [
        "HealthCheckFailing",
        "False",
        "The addresses in the message fail the check, from this cluster or from a majority of the outside observers.",
        "Check the load balancer, the ingress controller and the check's annotations. The operator's log has the exact error.",
      ],
      [
        "AddressNotAllowed",
        "False",
        "The addresses in the message may not be probed. They count as healthy unless all probed ones fail.",
        "Add their network to `MERIDIAN_HEALTH_CHECK_NETWORKS`.",
      ],
      [
        "HealthChecksDisabled",
        "False",
        "Checks are off in this cluster, so every address counts as healthy.",
        "Set `MERIDIAN_HEALTH_CHECK_NETWORKS`, or remove the annotation.",
      ],
      [
        "OptionNotAllowed",
        "False",
        "The check uses headers, a body match or the PROXY protocol, so this cluster does not run it.",
        "Add the option to `MERIDIAN_HEALTH_CHECK_ALLOW`, or remove its annotation.",
      ],
      [
        "AwaitingCertificate",
        "False",
        "An HTTPS check fails, but is not applied before the host's first certificate.",
        "Check the certificate's issuer and its challenge.",
      ],
      [
        "NoObservers",
        "False",
        "The check should run from outside, but no peer or witness probes the addresses in the message.",
        "Give the observers the peer key, and add the addresses to their `MERIDIAN_HEALTH_CHECK_NETWORKS`.",
      ],
    ],
  },
  {
    type: "PeersReachable",
    about:
      "Whether the other clusters answer queries for the hosts. A peer is reported only after it has been unreachable for 10\nseconds, so that a restart does not rewrite every Gslb. DNS answers and `meridian explain` do not wait for that.",
    reasons: [
      ["PeersReachable", "True", "Every peer answers."],
      ["NoPeers", "True", "There are no peers, or no host is accepted."],
      [
        "PeerUnreachable",
        "False",
        "The peers in the message do not answer.",
        "Check the peer's operator, and the network path to its DNS port.",
      ],
    ],
  },
  {
    type: "PeersHaveGslb",
    about:
      "Whether the other clusters have a Gslb for the hosts too. Only peers that share the TSIG key report this, so the condition\nis absent without one.",
    reasons: [
      ["PeersHaveGslb", "True", "All reporting peers have a matching Gslb."],
      [
        "PeerLacksGslb",
        "False",
        "A peer has no Gslb for a host. It still answers for the host, with the other clusters' addresses.",
        "Create the Gslb there, unless this is intended.",
      ],
    ],
  },
  {
    type: "PeersCarry",
    about: "The [deprecated name](../upgrade.md#deprecated-names) of `PeersHaveGslb`.",
    reasons: [
      ["PeersCarry", "True", "As `PeersHaveGslb`."],
      ["HostNotCarried", "False", "As `PeerLacksGslb`."],
    ],
  },
  {
    type: "GeoReady",
    about:
      "Whether the DNS server can locate clients and targets. Only a Gslb with the `geoip` strategy has this condition.",
    reasons: [
      ["GeoReady", "True", "Answers depend on the client's location."],
      [
        "NoGeoData",
        "False",
        "There is no GeoIP database or geo map, so answers contain all targets.",
        "Configure one; see [Strategies](../strategies.md).",
      ],
      [
        "DatabaseMissing",
        "False",
        "The database file does not exist, cannot be read, or does not fit in memory.",
        "Check `MERIDIAN_GEOIP_DATABASE` and its volume, or add three times the file's size to the memory limit.",
      ],
      ["DatabaseUnusable", "False", "The file is not a valid MaxMind database.", "Replace the file."],
      [
        "MapMissing",
        "False",
        "The geo map's file or ConfigMap cannot be read, the ConfigMap has no key `geo.yaml`, or there is too little memory to merge the map with the database.",
        "Check `MERIDIAN_GEOIP_MAP` or the ConfigMap, or raise the memory limit.",
      ],
      ["MapUnusable", "False", "The geo map is invalid.", "Correct the entry that the message names."],
      [
        "TargetsNotLocated",
        "False",
        "Some clusters' addresses have no location, so no client is matched to them.",
        "Add their networks to the geo map, or set `MERIDIAN_GEOIP_FIELDS` to fields that the database has.",
      ],
    ],
  },
  {
    type: "StrategyEffective",
    about:
      "False if the strategy falls back to plain round robin, or internal answers reach no client. The condition is absent until that first happens.",
    reasons: [
      ["StrategyEffective", "True", "The strategy is in effect again."],
      [
        "NoPrimary",
        "False",
        "The `primaryGeoTag` of a failover Gslb is unset or is not a known cluster, or its failover order has no known cluster.",
        "Set it to a cluster's geo tag.",
      ],
      [
        "NoWeights",
        "False",
        "No known cluster has a weight above 0.",
        "Give one a weight, or remove the weights.",
      ],
      [
        "NoPeerKey",
        "False",
        "The host has internal answers, but this cluster lacks the peer key. All clients get public addresses.",
        "Install the peer key.",
      ],
      [
        "NoInternalNetworks",
        "False",
        "The host has internal answers, but no network is internal. All clients get public addresses.",
        "Set `meridian.internalClients.networks`.",
      ],
    ],
  },
  {
    type: "PoliciesAgree",
    about:
      "Whether peers that share the peer key have the same strategy, TTL and traffic annotations for the hosts. The condition is absent until they have differed for 5 s.",
    reasons: [
      ["PoliciesAgree", "True", "The policies are the same again."],
      [
        "PolicyDiffers",
        "False",
        "A peer has another policy, so answers depend on which cluster is queried. The message names the settings.",
        "Apply the same spec and annotations in every cluster. If they are the same already, upgrade the older clusters.",
      ],
    ],
  },
  {
    type: "PeersEnforcePolicy",
    about:
      "False if a peer breaks what a [steering annotation](../steering.md) promises. The condition is absent until that first happens.",
    reasons: [
      ["PeersEnforcePolicy", "True", "No peer does so any more."],
      [
        "ExcludedClusterPublishes",
        "False",
        "An excluded cluster publishes its addresses, so the clusters that do not follow `meridian/only-clusters` answer with them.",
        "Upgrade that cluster and annotate its Gslb, or delete the Gslb.",
      ],
      [
        "PrivateAddressesPublished",
        "False",
        "Anyone can query a peer's private addresses, although the host has internal answers.",
        "Upgrade that cluster and annotate its Gslb.",
      ],
      [
        "PrivateAddressesUnknown",
        "False",
        "A peer exchanges no private addresses, so internal clients may get public ones.",
        "Give it this version, the peer key and the annotation.",
      ],
      [
        "AddressesNotFiltered",
        "False",
        "A peer that runs k8gb or an earlier version publishes addresses that fail this cluster's filter. They are answered.",
        "Upgrade it, or set `k8gb.io/exposed-ip-addresses` on its Gslb.",
      ],
    ],
  },
  {
    type: "AnswersAgree",
    about:
      "Whether the peers that publish digests answer the hosts from the same clusters. The condition is absent until answers have differed for more than 10 s.",
    reasons: [
      ["AnswersAgree", "True", "The answers are the same again, or the peer can no longer be compared."],
      [
        "NXDomain",
        "False",
        "A peer has no Gslb for a host, and answers NXDOMAIN.",
        "Create the Gslb there, or give all clusters the same peer key. If it already has the Gslb or the key, run `meridian status` there.",
      ],
      [
        "GslbMissing",
        "False",
        "A peer has no Gslb for a name that exists there: a zone apex, or one with a wildcard or a plain DNSEndpoint.",
        "As for `NXDomain`.",
      ],
      [
        "PeersDiffer",
        "False",
        "One cluster cannot reach a cluster that the other answers with.",
        "Restore the network path that the message names.",
      ],
      [
        "DrainsDiffer",
        "False",
        "One cluster does not honour a drain.",
        "Store the drain in the drained cluster, or give all clusters the same peer key.",
      ],
      [
        "PoliciesDiffer",
        "False",
        "The clusters have different policies.",
        "Apply the same spec and annotations in every cluster. If they are the same already, upgrade the older clusters.",
      ],
      ["DuplicateGeoTag", "False", "Two clusters have one geo tag.", "Give each its own `CLUSTER_GEO_TAG`."],
      [
        "Unexplained",
        "False",
        "None of these causes applies.",
        "Run `meridian explain` with each cluster's context.",
      ],
    ],
  },
  {
    type: "Diverted",
    about: "Present only while something other than the strategy and current health shapes an answer.",
    reasons: [
      [
        "Drained",
        "True",
        "A cluster is drained. It is answered only if no other cluster is healthy.",
        "Run `meridian undrain`, or wait until the drain expires.",
      ],
      [
        "SlowStart",
        "True",
        "A cluster has recovered, and gets its traffic back step by step.",
        "Wait, or remove `meridian/slow-start`.",
      ],
      [
        "FailbackDelay",
        "True",
        "A cluster has recovered, but `meridian/failback-delay` has not passed, or is `manual`.",
        "To end the delay now, run `meridian failback`.",
      ],
      [
        "Flapping",
        "True",
        "A cluster has crashed or been cut off repeatedly, and is avoided until it has been stable for a while.",
        "Check that cluster's operator and the network path to it.",
      ],
      ["AllClustersDown", "True", "No cluster is healthy, and `meridian/when-all-down` supplies the answer."],
    ],
  },
];

const zoneConditions: readonly Condition[] = [
  {
    type: "Accepted",
    about: "Whether the spec is valid.",
    reasons: [
      ["Accepted", "True", "The zone is served."],
      [
        "AcceptedWithWarnings",
        "True",
        "The zone is served, but the object differs from its entry in `DNS_ZONES`.",
        "Make the two agree.",
      ],
      [
        "InvalidZone",
        "False",
        "The zone cannot be served as specified. If the object was valid before, its previous zone is still served.",
        "Correct the problem in the message.",
      ],
      [
        "OverBudget",
        "False",
        "The operator's memory limit has no room for [another zone](../budget.md#zones).",
        "Delete ZoneDelegations, or raise that limit.",
      ],
    ],
  },
  {
    type: "Programmed",
    about:
      "Whether this cluster's NS and glue records have been written; see [Delegate the zone](../delegate-zone.md).",
    reasons: [
      [
        "Programmed",
        "True",
        "The provider has the records. With external-dns, this means that its DNSEndpoint is written.",
      ],
      [
        "DelegatedByHand",
        "True",
        "No provider is configured, and the parent zone delegates to this cluster.",
      ],
      [
        "NoProvider",
        "Unknown",
        "No provider is configured, and the delegation has not been seen in the parent zone.",
        "Add the records in the message to the parent zone, or configure a provider.",
      ],
      [
        "OwnAddressUnknown",
        "False",
        "The public address of this cluster's DNS server is unknown.",
        "See [Expose DNS](../expose-dns.md), or set `MERIDIAN_DNS_ADDRESSES`.",
      ],
      [
        "TooManyPeers",
        "False",
        "The delegation names too many clusters, and is not updated.",
        "Remove unused name servers from the parent zone, or raise the memory limit if the message says so.",
      ],
      [
        "ProviderFailed",
        "False",
        "The provider returned an error. The operator retries.",
        "Check the error in the message, the credentials and the network path.",
      ],
      [
        "NameServerDrained",
        "True",
        "This cluster's [name server is drained](../drain.md#drain-the-name-server-too), and the parent zone no longer lists it.",
        "",
      ],
      [
        "NameServerDraining",
        "False",
        "The name server is drained, but the parent zone still lists it.",
        "Wait for the provider. Without one, remove the NS record by hand.",
      ],
      [
        "NameServerDrainRefused",
        "False",
        "The NS record stays, because no other delegated name server answers and is not drained.",
        "Undrain or repair another cluster. The operator retries.",
      ],
      [
        "Withdrawing",
        "False",
        "This cluster's records are being removed from the parent zone.",
        "Wait for the parent zone to change and the NS TTL to expire.",
      ],
      ["NotAccepted", "False", "The spec is invalid.", "See `Accepted`."],
    ],
  },
  {
    type: "PeersReachable",
    about: "Whether the other clusters' DNS servers are known and answer for the zone.",
    reasons: [
      ["PeersReachable", "True", "Every peer has an address and answers."],
      ["NoPeers", "True", "There are no other clusters."],
      [
        "ServersUnknown",
        "False",
        "A peer's name server has no known address.",
        "Check that its glue record exists and resolves at `EDGE_DNS_SERVERS`.",
      ],
      [
        "PeerUnreachable",
        "False",
        "A peer has an address but does not answer.",
        "Run `dig @ADDRESS SOA ZONE` from this cluster, with the address from `status.dnsServers`.",
      ],
      [
        "PeerRelayed",
        "False",
        "A peer does not answer directly, but another cluster relays its view. Answers are not affected, unless the message also reports failing transfers.",
        "Check the network path to the peer's DNS port.",
      ],
      [
        "PeerTooLarge",
        "False",
        "A peer's zone exceeds the memory limit per peer, or another limit that the log names. Known hosts still fail over, but new hosts that only this peer has are not discovered, its policies are not compared, and its ACME challenges are not read.",
        "Raise the operator's memory limit or `MERIDIAN_BUDGET_PEER_MIB`, or remove hosts from the peer.",
      ],
      [
        "TransferFailed",
        "False",
        "Zone transfers from a peer fail. Failover still works over UDP, but new hosts without a Gslb in this cluster are not discovered.",
        "Expose the peer's DNS port over TCP. If transfers return an old serial, restart the peer's outdated replica.",
      ],
    ],
  },
];

/** Every reason that the page describes. */
export const documentedReasons: readonly string[] = [
  ...[...gslbConditions, ...zoneConditions].flatMap(({ reasons }) => reasons),
  ...events,
].map(([reason]) => reason);

function section(title: string, { about, reasons }: Condition): string {
  const rows = reasons.map(([reason, status, meaning, action = ""]) => [
    code(reason),
    status,
    meaning,
    action,
  ]);
  return blocks(`### ${title}`, about, table(["Reason", "Status", "Meaning", "What to do"], rows));
}

export function conditionsPage(): string {
  return blocks(
    "# Conditions and events",
    `Every reason in the conditions of a Gslb or ZoneDelegation and in the operator's events, and what to do about it. To start
from a symptom, see [Troubleshooting](../troubleshooting.md).`,
    `\`kubectl get gslb\` shows \`Healthy\`, \`kubectl get gslbs.k8gb.io -o wide\` adds \`Accepted\` and \`ResolvedRefs\`, and
\`kubectl describe\` shows all conditions and events. k8gb's own CRDs prune conditions, so with them only the events remain.`,
    "## Gslb conditions",
    ...gslbConditions.map((condition) => section(condition.type, condition)),
    "## ZoneDelegation conditions",
    ...zoneConditions.map((condition) => section(`ZoneDelegation ${condition.type}`, condition)),
    "## Events",
    `A condition that becomes False, or changes its reason or message while False, is also recorded as a Warning event with the
same reason. So is \`AcceptedWithWarnings\`. A condition that returns to True is recorded as a Normal event.
\`NothingToPublish\`, \`NotAccepted\` and \`NoPrimary\` get no event, because they follow from another condition, and
\`Superseded\` is recorded as \`LegacyIgnored\`. The other events are:`,
    table(
      ["Reason", "Type", "Object", "Meaning"],
      events.map(([reason, ...rest]) => [code(reason), ...rest]),
    ),
  );
}
