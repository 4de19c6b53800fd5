# Every section except `meridian` uses the keys of k8gb's chart, so a k8gb values file works unchanged.
# Helm's NOTES output lists any keys that this chart ignores.

k8gb:
  # This cluster's name in Gslb strategies.
  clusterGeoTag: eu
  # The geo tags of all clusters, separated by commas.
  extGslbClustersGeoTags: eu,us
  # The zones to serve. May be empty if applications bring their own ZoneDelegations.
  dnsZones:
    - parentZone: example.com
      loadBalancedZone: cloud.example.com
      dnsZoneNegTTL: 30 # 300 if omitted
  # DNS servers, as host or host:port, that resolve the other clusters' name servers in the parent zone.
  edgeDNSServers: [1.1.1.1]
  # Replaces the discovered addresses of applications and of the DNS server, for clusters behind NAT.
  clusterExposedIPs: []
  # Prefix of the clusters' name server names.
  glueAPrefix: gslb-ns-
  nsRecordTTL: 30
  # How often peers are polled.
  reconcileRequeueSeconds: 30
  # How often delegations are checked, and the longest wait before a failed one is retried.
  zoneDelegationReconcileRequeueSeconds: 300
  zoneDelegationRecoverySeconds: 60
  log:
    format: simple # or json
    level: info
  # Install and upgrade the CRDs. They are kept on uninstall.
  deployCrds: true
  # Also install gslbs.k8gb.absa.oss. Defaults to meridian.replaceK8gb, because with this CRD
  # `kubectl get gslb` shows only the legacy group.
  installLegacyCrds: null
  # Create the ServiceAccount, its roles and their bindings.
  deployRbac: true
  # Serves /metrics and the probes, on IPv4 and IPv6.
  metricsAddress: 0.0.0.0:8080
  # Create a Service for the metrics.
  exposeMetrics: false
  serviceMonitor:
    enabled: false
    labels: {}
  # Reject Gslbs with malformed address annotations. Needs Kubernetes 1.31.
  validatingAdmissionPolicy:
    enabled: false
  # Sized for 1,000 Gslbs; see docs/performance.md. There is no CPU limit, because throttling delays DNS answers.
  resources:
    requests:
      cpu: 100m
      memory: 128Mi
    limits:
      memory: 256Mi
  # The image runs as user 65532 and works under any other.
  securityContext:
    runAsNonRoot: true
    readOnlyRootFilesystem: true
    allowPrivilegeEscalation: false
    capabilities:
      drop: [ALL]
  tolerations: []
  podAnnotations: {}
  podLabels: {}

meridian:
  image:
    # No image is published. Build and push your own: docs/packaging.md.
    repository: localhost/meridian
    # Defaults to the chart's appVersion.
    tag: ""
    digest: ""
    pullPolicy: IfNotPresent
  # Set when upgrading a k8gb release to this chart, and keep it set: docs/from-k8gb.md.
  replaceK8gb: false
  # Let an upgrade change the geo tag or remove the load balancer. Otherwise the chart assumes that a values file is missing.
  allowDisruptiveUpgrade: false
  # Every replica answers DNS. The elected leader also writes Gslb statuses and DNSEndpoints.
  replicas: 2
  # How long a terminating Pod keeps answering. Must exceed the time your load balancer needs to stop using it.
  shutdownDelaySeconds: 15
  # How long a new Pod must be ready before a rollout removes an old one.
  minReadySeconds: 5
  podDisruptionBudget:
    enabled: true
    maxUnavailable: 1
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
  # Write the delegation to the parent zone by dynamic update.
  rfc2136:
    # Primary servers of the parent zones, as host or host:port. Empty disables it.
    servers: []
    # Contents of the TSIG key file. Pass it with --set-file.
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
    file: geoip.mmdb
    # The database fields to compare, in order.
    fields: [datacenter]
    # Locations of networks that no database knows, for example { networks: { 10.1.0.0/16: eu } }.
    map: {}
  networkPolicy:
    # Admit only DNS and metrics traffic.
    enabled: false
    # NetworkPolicy peers that may read metrics.
    metricsFrom:
      - namespaceSelector: {}
    # Egress rules; empty allows everything. Must allow the API server, the parent's servers and the other clusters.
    egress: []
  # Alert rules for the Prometheus Operator.
  prometheusRule:
    enabled: false
    labels: {}
  # A ConfigMap for Grafana's dashboard sidecar.
  grafanaDashboard:
    enabled: false
    labels:
      grafana_dashboard: "1"
  # Defaults to the release's name, or to k8gb if k8gb.deployRbac is false.
  serviceAccountName: ""
  podSecurityContext:
    seccompProfile:
      type: RuntimeDefault
  # Empty spreads the replicas over nodes where possible.
  topologySpreadConstraints: []
  nodeSelector: {}
  affinity: {}
  priorityClassName: ""
  # Any other setting from `meridian operator --help`, as a container's env entries.
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []
  initContainers: []
  extraContainers: []

# The DNS Service, <release>-coredns. No CoreDNS is deployed; the Service keeps the name and keys that it has in k8gb.
coredns:
  serviceType: ClusterIP
  # Accepts name, annotations, clusterIP, clusterIPs, externalIPs, externalTrafficPolicy, ipFamilyPolicy,
  # loadBalancerClass, loadBalancerIP and loadBalancerSourceRanges.
  # A new LoadBalancer defaults to externalTrafficPolicy Local, which preserves client addresses.
  service: {}
  # Only the first entry's servicePort (or port), nodePort and use_tcp are read. The peer key needs TCP.
  servers:
    - servicePort: 53
      zones:
        - use_tcp: true

# Write the delegation through external-dns: Route 53, Azure DNS, Cloudflare and others.
# The keys are those of external-dns's own chart.
extdns:
  enabled: false
  # Set to false to use an external-dns that you run yourself.
  deploy: true
  image:
    repository: registry.k8s.io/external-dns/external-dns
    # Defaults to the version that Meridian is tested with.
    tag: ""
  provider:
    name: aws
  # Defaults to the parent zones.
  domainFilters: []
  # Default to k8gb-<geo tag> and k8gb-<geo tag>-. Both must contain the geo tag.
  txtOwnerId: ""
  txtPrefix: ""
  interval: 20s
  policy: sync
  logLevel: info
  labelFilter: k8gb.io/dnstype=extdns
  managedRecordTypes: [A, AAAA, CNAME, NS]
  # A list of arguments, or a map from flag to value.
  extraArgs: null
  env: []
  extraVolumes: []
  extraVolumeMounts: []
  serviceAccount:
    create: true
    name: ""
    labels: {}
    annotations: {}
  podLabels: {}
  podAnnotations: {}
  resources: {}

# Write the delegation to an Infoblox grid. Create the Secret "infoblox" with the keys
# INFOBLOX_WAPI_USERNAME and INFOBLOX_WAPI_PASSWORD. The grid's certificate is always verified.
infoblox:
  enabled: false
  gridHost: 10.0.0.1
  wapiVersion: 2.3.1
  wapiPort: 443
  httpRequestTimeout: 20
  dnsView: default

# These three grant the RBAC permissions for each platform's resources.
gatewayapi:
  enabled: true
istio:
  enabled: true
openshift:
  enabled: false

tracing:
  enabled: false
  # An OTLP/HTTP collector. The chart does not deploy one.
  endpoint: localhost:4318
  samplingRatio: null

global:
  imagePullSecrets: []
