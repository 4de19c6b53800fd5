# The keys of k8gb's chart that the templates read, by parent. Any other key under these parents is reported as ignored.
"":
  [k8gb, meridian, coredns, extdns, infoblox, gatewayapi, istio, openshift, traefik, contour, tracing, global]
k8gb.:
  - clusterGeoTag
  - extGslbClustersGeoTags
  - dnsZones
  - edgeDNSServers
  - clusterExposedIPs
  - glueAPrefix
  - nsRecordTTL
  - reconcileRequeueSeconds
  - zoneDelegationReconcileRequeueSeconds
  - zoneDelegationRecoverySeconds
  - log
  - deployCrds
  - installLegacyCrds
  - deployRbac
  - metricsAddress
  - exposeMetrics
  - serviceMonitor
  - validatingAdmissionPolicy
  - resources
  - securityContext
  - tolerations
  - podAnnotations
  - podLabels
k8gb.dnsZones[].: [parentZone, loadBalancedZone, dnsZoneNegTTL]
k8gb.log.: [format, level]
k8gb.serviceMonitor.: [enabled, labels]
k8gb.validatingAdmissionPolicy.: [enabled]
coredns.: [serviceType, service, servers, fullnameOverride]
coredns.service.:
  - name
  - annotations
  - clusterIP
  - clusterIPs
  - externalIPs
  - externalTrafficPolicy
  - ipFamilyPolicy
  - loadBalancerClass
  - loadBalancerIP
  - loadBalancerSourceRanges
coredns.servers[].: [port, servicePort, nodePort, zones]
extdns.:
  - enabled
  - deploy
  - nameOverride
  - fullnameOverride
  - image
  - provider
  - domainFilters
  - txtOwnerId
  - txtPrefix
  - interval
  - policy
  - logLevel
  - labelFilter
  - managedRecordTypes
  - extraArgs
  - env
  - extraVolumes
  - extraVolumeMounts
  - serviceAccount
  - podLabels
  - podAnnotations
  - resources
  - dnsPolicy
  - nodeSelector
  - tolerations
extdns.image.: [repository, tag]
extdns.provider.: [name]
extdns.serviceAccount.: [create, name, labels, annotations]
infoblox.: [enabled, gridHost, wapiVersion, wapiPort, httpRequestTimeout, dnsView]
gatewayapi.: [enabled]
istio.: [enabled]
openshift.: [enabled]
traefik.: [enabled]
contour.: [enabled]
tracing.: [enabled, endpoint, samplingRatio]
