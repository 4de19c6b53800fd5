# Every section except `meridian` uses the keys of k8gb's chart, so a k8gb values file works unchanged.
# Helm's NOTES output lists any keys that this chart ignores.
# docs/reference/chart-values.md is generated from the comments below: run `npm run docs:reference` after a change.

# The operator's settings that Meridian shares with k8gb.
k8gb:
  # This cluster's geo tag: its name in Gslb strategies. Must be different in each cluster.
  clusterGeoTag: eu
  # The geo tags of all clusters, separated by commas.
  extGslbClustersGeoTags: eu,us
  # The zones to serve, each with parentZone, loadBalancedZone and dnsZoneNegTTL (300 seconds if omitted).
  # May be empty if applications bring their own ZoneDelegations.
  dnsZones:
    - parentZone: example.com
      loadBalancedZone: cloud.example.com
      dnsZoneNegTTL: 30
  # DNS servers, as host or host:port, that resolve the other clusters' name servers in the parent zone.
  edgeDNSServers: [1.1.1.1]
  # Replaces the discovered addresses of applications and of the DNS server, for clusters behind NAT.
  clusterExposedIPs: []
  # Prefix of the clusters' name server names.
  glueAPrefix: gslb-ns-
  # TTL of the NS and glue records, in seconds. Cloudflare needs at least 60.
  nsRecordTTL: 30
  # Interval between polls of each peer.
  reconcileRequeueSeconds: 30
  # Interval between checks of each delegation.
  zoneDelegationReconcileRequeueSeconds: 300
  # Maximum backoff before a failed delegation is retried.
  zoneDelegationRecoverySeconds: 60
  log:
    # Log format: simple or json.
    format: simple
    # Log level: trace, debug, info, warn or error.
    level: info
  # Install and upgrade the CRDs. They are kept on uninstall.
  deployCrds: true
  # Also install gslbs.k8gb.absa.oss. Defaults to meridian.replaceK8gb, because with this CRD
  # `kubectl get gslb` shows only the legacy group.
  installLegacyCrds: null
  # Create the ServiceAccount and its RBAC roles and bindings.
  deployRbac: true
  # Listen address for /metrics and the probes. The host must be 0.0.0.0 or [::]; both serve IPv4 and IPv6.
  metricsAddress: 0.0.0.0:8080
  # Create a Service for the metrics.
  exposeMetrics: false
  serviceMonitor:
    # Create a ServiceMonitor for the Prometheus Operator, and the metrics Service.
    enabled: false
    # Extra labels for the ServiceMonitor.
    labels: {}
  validatingAdmissionPolicy:
    # Reject Gslbs with malformed address annotations. Needs Kubernetes 1.31.
    enabled: false
  # Sized for 1,000 Gslbs; see docs/sizing.md. There is no CPU limit, because throttling delays DNS answers.
  resources:
    requests:
      cpu: 100m
      memory: 128Mi
    limits:
      memory: 256Mi
  # The container's security context. The image runs as user 65532 and works under any other.
  securityContext:
    runAsNonRoot: true
    readOnlyRootFilesystem: true
    allowPrivilegeEscalation: false
    capabilities:
      drop: [ALL]
  # Tolerations for the Pods.
  tolerations: []
  # Extra annotations for the Pods.
  podAnnotations: {}
  # Extra labels for the Pods.
  podLabels: {}

# Values that k8gb's chart does not have. An unknown key in this section is an error.
meridian:
  image:
    # The image repository. No image is published, so build and push your own; see docs/packaging.md.
    repository: localhost/meridian
    # The image tag. Defaults to the chart's appVersion.
    tag: ""
    # Pins the image to a sha256 digest.
    digest: ""
    # Always, IfNotPresent or Never.
    pullPolicy: IfNotPresent
  # Set when upgrading a k8gb release to this chart, and keep it set; see docs/from-k8gb.md.
  replaceK8gb: false
  # Let an upgrade change the geo tag or remove the load balancer. Otherwise the chart assumes that a values file is missing.
  allowDisruptiveUpgrade: false
  # Number of Pods. Every replica answers DNS. The elected leader also writes Gslb statuses and DNSEndpoints.
  replicas: 2
  # How long a terminating Pod keeps answering. Must exceed the time your load balancer needs to stop using it.
  shutdownDelaySeconds: 35
  # How long peers keep this cluster's targets after its last Pod announces a shutdown, up to 300. 0 announces none.
  restartWindowSeconds: 30
  # How long the hosts of a deleted Gslb are still answered, up to 604800. The annotation meridian/deletion-grace overrides it.
  deletionGraceSeconds: 0
  # The addresses to answer with, such as "public" or "10.0.0.0/8,!10.9.0.0/16". The annotation meridian/address-filter overrides it.
  addressFilter: ""
  # Maximum age of the snapshot from which a container restarts during an API server outage. 0 keeps no snapshot.
  snapshotMaxAgeSeconds: 3600
  budget:
    # Memory for all hosts, DNSEndpoints and large informer caches, in MiB. 0 follows the container's memory limit.
    totalMiB: 0
    # The limit per namespace, in MiB. 0 means 90% of the total.
    namespaceMiB: 0
    # The limit per Gslb or DNSEndpoint, in MiB. 0 means that of a namespace.
    objectMiB: 0
    # Memory for the informer caches of all namespaces, in MiB. 0 follows the container's memory limit.
    cacheMiB: 0
    # Memory for the zones that are transferred from one peer, in MiB. 0 follows the container's memory limit.
    peerMiB: 0
  # Interval between heartbeats to each peer, in milliseconds. 0 leaves failure detection to polling.
  heartbeatMs: 500
  # How long a new Pod must be ready before a rollout removes an old one.
  minReadySeconds: 5
  podDisruptionBudget:
    # Create a PodDisruptionBudget.
    enabled: true
    # The number or percentage of Pods that may be evicted at once.
    maxUnavailable: 1
    # AlwaysAllow lets a node drain evict every unready Pod, including the last one that still answers.
    unhealthyPodEvictionPolicy: IfHealthyBudget
  # Serve TCP from a second LoadBalancer Service, <DNS Service>-tcp, which must get the same address; see docs/expose-dns.md.
  splitService: false
  # The DNS server's public addresses, if they cannot be read from the Service or a labelled Ingress.
  dnsAddresses: []
  # Contents of the TSIG key file "meridian-peers" that all clusters share. Pass it with --set-file.
  peerKey: ""
  # Ignore peers that do not authenticate with the key, which includes every k8gb cluster. Has no effect without a key.
  requirePeerKey: false
  # Response rate limiting: auto, off, or options such as "perSecond=5000,slip=2".
  # auto enables it only if client addresses reach the Pods: with externalTrafficPolicy Local, or proxies.
  rateLimit: auto
  # TCP limits, such as "connectionsMax=2000".
  tcp: ""
  # Networks of load balancers that send PROXY protocol v2 headers. Must not include Meridian's own Pods.
  proxies: []
  internalClients:
    # Networks of the clients that get internal answers. Needs externalTrafficPolicy Local, or proxies.
    networks: []
    # Networks of resolvers that serve both internal and external clients, and send EDNS Client Subnet.
    resolvers: []
  healthChecks:
    # The networks in which this cluster may probe its own and its peers' addresses; see docs/health-checks.md. Empty disables checks.
    networks: []
    # The maximum number of checks in progress in each Pod.
    concurrency: 32
    # The options that Gslbs may use in their checks: any of headers, body and proxy-protocol.
    allow: []
  # Witnesses, as address or address:port; see docs/witness.md. They need the peer key.
  witnesses: []
  rfc2136:
    # Write the delegation by dynamic update to these primary servers, as host or host:port. Empty disables it.
    servers: []
    # Contents of the TSIG key file that signs the updates. Pass it with --set-file.
    key: ""
  infoblox:
    # A ConfigMap with the grid's CA certificates under the key ca.crt.
    caConfigMap: ""
    # The name to verify in the grid's certificate instead of infoblox.gridHost. The factory certificate has www.infoblox.com.
    serverName: ""
    # Accept only certificates with these SHA-256 fingerprints, whatever their issuer, name and expiry. Excludes caConfigMap.
    certSha256: []
    # Allow views other than infoblox.dnsView to hold a different delegation to these clusters (split-horizon DNS).
    ignoreOtherViews: false
  geoip:
    # The source of a volume named geoip that holds a MaxMind database, for example
    # { persistentVolumeClaim: { claimName: geoip } }. The database is reloaded when it changes.
    volume: {}
    # The database's file name in that volume.
    file: geoip.mmdb
    # The database fields to compare, in order.
    fields: [datacenter]
    # Locations of networks that no database knows, for example { networks: { 10.1.0.0/16: eu } }.
    map: {}
  networkPolicy:
    # Create a NetworkPolicy that admits only DNS and metrics traffic.
    enabled: false
    # NetworkPolicy peers that may read metrics.
    metricsFrom:
      - namespaceSelector: {}
    # Egress rules; empty allows everything. Must allow the API server, the parent's servers, the other clusters and any witness.
    # The chart adds a rule for TCP to healthChecks.networks. If your CNI applies policies after DNAT, health checks also
    # need a rule for the ingress controller's Pods.
    egress: []
  prometheusRule:
    # Create a PrometheusRule with Meridian's alerts; see docs/monitoring.md.
    enabled: false
    # The URL of docs/runbook.md, without a fragment, for the alerts' runbook_url annotations.
    runbookUrl: ""
    # Extra labels for the PrometheusRule.
    labels: {}
  grafanaDashboard:
    # Create a ConfigMap with a Grafana dashboard.
    enabled: false
    # The labels by which Grafana's dashboard sidecar finds the ConfigMap.
    labels:
      grafana_dashboard: "1"
  # Name of the ServiceAccount. Defaults to <release>-meridian (<release> if that contains "meridian"),
  # or to k8gb if k8gb.deployRbac is false.
  serviceAccountName: ""
  # The Pods' security context.
  podSecurityContext:
    seccompProfile:
      type: RuntimeDefault
  # Topology spread constraints for the Pods. Empty spreads the replicas over nodes where possible.
  topologySpreadConstraints: []
  # Node selector for the Pods.
  nodeSelector: {}
  # Affinity rules for the Pods.
  affinity: {}
  # PriorityClass of the Pods.
  priorityClassName: ""
  # Any other setting from docs/reference/settings.md, as a container's env entries.
  extraEnv: []
  # Extra volumes for the Pods.
  extraVolumes: []
  # Extra volume mounts for the operator's container.
  extraVolumeMounts: []
  # Init containers for the Pods.
  initContainers: []
  # Sidecar containers for the Pods.
  extraContainers: []

# The DNS Service, <release>-coredns. No CoreDNS is deployed; the Service keeps the name and keys that it has in k8gb.
coredns:
  # ClusterIP, NodePort or LoadBalancer; see docs/expose-dns.md.
  serviceType: ClusterIP
  # Accepts name, annotations, clusterIP, clusterIPs, externalIPs, externalTrafficPolicy, ipFamilyPolicy,
  # loadBalancerClass, loadBalancerIP and loadBalancerSourceRanges.
  # A new LoadBalancer defaults to externalTrafficPolicy Local, which preserves client addresses.
  service: {}
  # The Service's ports. Only the first entry's servicePort (or port), nodePort and use_tcp are read.
  # Zone transfers between peers need TCP.
  servers:
    - servicePort: 53
      zones:
        - use_tcp: true

# Write the delegation through external-dns: Route 53, Azure DNS, Cloudflare and others.
# The keys are those of external-dns's own chart.
extdns:
  # Write the delegation to a DNSEndpoint for external-dns; see docs/delegate-zone.md.
  enabled: false
  # Deploy external-dns. Set to false to use one that you run yourself.
  deploy: true
  image:
    # The image repository.
    repository: registry.k8s.io/external-dns/external-dns
    # The image tag. Defaults to v0.21.0, or to v0.20.0 if the provider or a flag was removed in v0.21.0.
    tag: ""
  provider:
    # The external-dns provider that hosts the parent zone. Webhook providers need deploy: false.
    name: aws
  # The zones that external-dns may change. Defaults to the parent zones, and must include them.
  domainFilters: []
  # Owner ID in the TXT registry. Must contain the geo tag. Defaults to k8gb-<geo tag>.
  txtOwnerId: ""
  # Prefix of the TXT registry's records. Must contain the geo tag. Defaults to k8gb-<geo tag>-.
  txtPrefix: ""
  # Interval between synchronizations.
  interval: 20s
  # Which changes external-dns may make. Only sync deletes records.
  policy: sync
  # Log level of external-dns.
  logLevel: info
  # Selects the DNSEndpoints that external-dns publishes.
  labelFilter: k8gb.io/dnstype=extdns
  # The record types that external-dns writes. Must include NS and A, and AAAA for IPv6 glue.
  managedRecordTypes: [A, AAAA, CNAME, NS]
  # Extra arguments, as a list or as a map from flag to value.
  extraArgs: null
  # Environment variables, such as the provider's credentials.
  env: []
  # Extra volumes for the Pod.
  extraVolumes: []
  # Extra volume mounts for the container.
  extraVolumeMounts: []
  serviceAccount:
    # Create the ServiceAccount.
    create: true
    # Name of the ServiceAccount. Defaults to the name of the external-dns Deployment.
    name: ""
    # Extra labels for the ServiceAccount.
    labels: {}
    # Annotations for the ServiceAccount, such as a cloud IAM role.
    annotations: {}
  # Extra labels for the Pod.
  podLabels: {}
  # Annotations for the Pod.
  podAnnotations: {}
  # Resource requests and limits for the container.
  resources: {}

# Write the delegation to an Infoblox grid. Create the Secret "infoblox" with the keys
# INFOBLOX_WAPI_USERNAME and INFOBLOX_WAPI_PASSWORD. The grid's certificate is always verified.
infoblox:
  # Use Infoblox as the provider; see docs/infoblox.md.
  enabled: false
  # Host name or IPv4 address of the grid.
  gridHost: 10.0.0.1
  # WAPI version.
  wapiVersion: 2.3.1
  # WAPI HTTPS port.
  wapiPort: 443
  # Timeout for a WAPI request, in seconds.
  httpRequestTimeout: 20
  # The DNS view to write the delegation to.
  dnsView: default

gatewayapi:
  # Grant the RBAC permissions to read Gateway API resources.
  enabled: true
istio:
  # Grant the RBAC permissions to read Istio VirtualServices and Gateways.
  enabled: true
openshift:
  # Grant the RBAC permissions to read Routes and to set an Ingress's host, and let OpenShift assign external-dns's user ID.
  enabled: false
traefik:
  # Grant the RBAC permissions to read Traefik's IngressRoutes and TraefikServices.
  enabled: false
contour:
  # Grant the RBAC permissions to read Contour's HTTPProxies.
  enabled: false

tracing:
  # Export OpenTelemetry traces.
  enabled: false
  # An OTLP/HTTP collector. The chart does not deploy one.
  endpoint: localhost:4318
  # Fraction of traces to keep, from 0 to 1. Unset keeps all.
  samplingRatio: null

global:
  # Image pull secrets for all Pods.
  imagePullSecrets: []
