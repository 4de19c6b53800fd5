{{/* A migration leaves the policy alone, because changing it reconfigures a live load balancer. */}}
{{- define "meridian.externalTrafficPolicy" -}}
{{- $isNewLoadBalancer := and (eq .Values.coredns.serviceType "LoadBalancer") (not .Values.meridian.replaceK8gb) -}}
{{- (.Values.coredns.service).externalTrafficPolicy | default ($isNewLoadBalancer | ternary "Local" "") -}}
{{- end -}}

{{/* "UDP" or "UDP and TCP". As in CoreDNS's chart, a server with a port or zones gets TCP only with use_tcp. */}}
{{- define "meridian.serviceProtocols" -}}
{{- $server := first .Values.coredns.servers -}}
{{- $hasTcp := or $server.port $server.zones | empty -}}
{{- range $server.zones }}{{ if .use_tcp }}{{ $hasTcp = true }}{{ end }}{{ end -}}
{{- and $hasTcp (not .Values.meridian.splitService) | ternary "UDP and TCP" "UDP" -}}
{{- end -}}

{{/* The operator's environment variables, as a YAML map. The Deployment leaves out empty ones. */}}
{{- define "meridian.settings" -}}
{{- with .Values.k8gb }}
{{- $zones := list }}
{{- range .dnsZones }}
{{- $zones = append $zones (printf "%s:%s:%d" (trimSuffix "." .parentZone) (trimSuffix "." .loadBalancedZone) (.dnsZoneNegTTL | default 300 | int)) }}
{{- end }}
CLUSTER_GEO_TAG: {{ quote .clusterGeoTag }}
EXT_GSLB_CLUSTERS_GEO_TAGS: {{ join "," .extGslbClustersGeoTags | quote }}
DNS_ZONES: {{ join ";" $zones | quote }}
EDGE_DNS_SERVERS: {{ join "," .edgeDNSServers | quote }}
CLUSTER_EXPOSED_IPS: {{ join "," .clusterExposedIPs | quote }}
NS_RECORD_TTL: {{ int .nsRecordTTL | quote }}
RECONCILE_REQUEUE_SECONDS: {{ int .reconcileRequeueSeconds | quote }}
ZONE_DELEGATION_RECONCILE_REQUEUE_SECONDS: {{ int .zoneDelegationReconcileRequeueSeconds | quote }}
ZONE_DELEGATION_RECOVERY_SECONDS: {{ int .zoneDelegationRecoverySeconds | quote }}
LOG_FORMAT: {{ quote .log.format }}
LOG_LEVEL: {{ quote .log.level }}
METRICS_ADDRESS: {{ quote .metricsAddress }}
{{- end }}
COREDNS_SERVICE_TYPE: {{ quote .Values.coredns.serviceType }}

{{- with .Values.meridian }}
{{- /* Also with one replica, because a rollout runs two. */}}
MERIDIAN_LEADER_ELECTION: "true"
MERIDIAN_SHUTDOWN_DELAY_SECONDS: {{ int .shutdownDelaySeconds | quote }}
MERIDIAN_DELETION_GRACE_SECONDS: {{ int .deletionGraceSeconds | default "" | quote }}
MERIDIAN_ADDRESS_FILTER: {{ .addressFilter | default "" | quote }}
{{- /* 0 turns these off. They are absent after helm upgrade --reuse-values, which must keep the defaults. */}}
MERIDIAN_HEARTBEAT_MS: {{ kindIs "invalid" .heartbeatMs | ternary "" (int .heartbeatMs) | quote }}
MERIDIAN_RESTART_WINDOW_SECONDS: {{ kindIs "invalid" .restartWindowSeconds | ternary "" (int .restartWindowSeconds) | quote }}
MERIDIAN_SNAPSHOT_MAX_AGE_SECONDS: {{ kindIs "invalid" .snapshotMaxAgeSeconds | ternary "" (int .snapshotMaxAgeSeconds) | quote }}
{{- $budget := .budget | default dict }}
{{- range $key, $variable := dict "totalMiB" "MIB" "namespaceMiB" "NAMESPACE_MIB" "objectMiB" "OBJECT_MIB" "cacheMiB" "CACHE_MIB" "peerMiB" "PEER_MIB" }}
{{- with get $budget $key }}
MERIDIAN_BUDGET_{{ $variable }}: {{ int . | quote }}
{{- end }}
{{- end }}
{{- if (.healthChecks).networks }}
MERIDIAN_HEALTH_CHECK_NETWORKS: {{ join "," .healthChecks.networks | quote }}
MERIDIAN_HEALTH_CHECK_CONCURRENCY: {{ int .healthChecks.concurrency | default "" | quote }}
{{- end }}
MERIDIAN_HEALTH_CHECK_ALLOW: {{ join "," (.healthChecks).allow | quote }}
MERIDIAN_WITNESSES: {{ join "," .witnesses | quote }}
MERIDIAN_DNS_ADDRESSES: {{ join "," .dnsAddresses | quote }}
{{- /* Under the deprecated name too, so that a pinned older image does not silently stop requiring the key. */}}
MERIDIAN_PEER_AUTH: {{ .requirePeerKey | ternary "required" "" | quote }}
MERIDIAN_PEER_PROOF: {{ .requirePeerKey | ternary "required" "" | quote }}
MERIDIAN_RFC2136_SERVERS: {{ join "," .rfc2136.servers | quote }}
MERIDIAN_PROXIES: {{ join "," .proxies | quote }}
{{- /* Behind SNAT all clients share a few addresses, so limits per client would apply to all of them together. */}}
{{- $isBehindSnat := and (empty .proxies) (ne (include "meridian.externalTrafficPolicy" $) "Local") }}
{{- if ne (toString .rateLimit) "auto" }}
MERIDIAN_RATE_LIMIT: {{ quote .rateLimit }}
{{- else if $isBehindSnat }}
MERIDIAN_RATE_LIMIT: "off"
{{- end }}
{{- if and $isBehindSnat (.internalClients).networks }}
{{- fail "meridian.internalClients needs the clients' addresses, or external clients could get internal answers. Set coredns.service.externalTrafficPolicy to Local, or meridian.proxies." }}
{{- end }}
MERIDIAN_INTERNAL_NETWORKS: {{ join "," (.internalClients).networks | quote }}
MERIDIAN_INTERNAL_RESOLVERS: {{ join "," (.internalClients).resolvers | quote }}
{{- $tcp := list .tcp }}
{{- if and $isBehindSnat (not (contains "connectionsPerClientMax" .tcp)) }}
{{- $tcp = append $tcp "connectionsPerClientMax=1000000" }}
{{- end }}
MERIDIAN_TCP: {{ compact $tcp | join "," | quote }}
{{- if .geoip.volume }}
MERIDIAN_GEOIP_DATABASE: {{ printf "/etc/meridian/geoip/%s" .geoip.file | quote }}
MERIDIAN_GEOIP_FIELDS: {{ join "," .geoip.fields | quote }}
{{- end }}
{{- if .infoblox.caConfigMap }}
MERIDIAN_INFOBLOX_CA_FILE: /etc/meridian/infoblox-ca/ca.crt
{{- end }}
MERIDIAN_INFOBLOX_SERVER_NAME: {{ quote .infoblox.serverName }}
MERIDIAN_INFOBLOX_CERT_SHA256: {{ join "," .infoblox.certSha256 | quote }}
MERIDIAN_INFOBLOX_IGNORE_OTHER_VIEWS: {{ .infoblox.ignoreOtherViews | default "" | quote }}
{{- end }}

{{- if .Values.extdns.enabled }}
EXTDNS_ENABLED: "true"
{{- end }}
{{- if .Values.infoblox.enabled }}
INFOBLOX_GRID_HOST: {{ quote .Values.infoblox.gridHost }}
INFOBLOX_WAPI_VERSION: {{ quote .Values.infoblox.wapiVersion }}
INFOBLOX_WAPI_PORT: {{ quote .Values.infoblox.wapiPort }}
INFOBLOX_HTTP_REQUEST_TIMEOUT: {{ quote .Values.infoblox.httpRequestTimeout }}
INFOBLOX_DNS_VIEW: {{ quote .Values.infoblox.dnsView }}
{{- end }}
{{- if .Values.tracing.enabled }}
TRACING_ENABLED: "true"
OTEL_EXPORTER_OTLP_ENDPOINT: {{ quote .Values.tracing.endpoint }}
TRACING_SAMPLING_RATIO: {{ quote .Values.tracing.samplingRatio }}
{{- end }}
{{- end -}}

{{- define "meridian.metricsPort" -}}
{{- splitList ":" .Values.k8gb.metricsAddress | last -}}
{{- end -}}
