{{- /* Checks that values.schema.json cannot express. This file renders nothing. */}}

{{- /* Ignoring these keys of older k8gb charts would serve the wrong zone or stop updating its delegation. */}}
{{- range $old, $new := dict "dnsZone" "dnsZones" "edgeDNSZone" "dnsZones" "edgeDNSServer" "edgeDNSServers" }}
  {{- if get $.Values.k8gb $old }}
    {{- fail (printf "k8gb.%s is from an older k8gb chart; use k8gb.%s" $old $new) }}
  {{- end }}
{{- end }}
{{- range list "route53" "ns1" "azuredns" "cloudflare" "rfc2136" }}
  {{- if (get $.Values . | default dict).enabled }}
    {{- fail (printf "%s.enabled is from an older k8gb chart; configure the provider under extdns, or meridian.rfc2136" .) }}
  {{- end }}
{{- end }}

{{- range $index, $zone := .Values.k8gb.dnsZones }}
  {{- if not (hasSuffix (printf ".%s" .parentZone | trimSuffix "." | lower) (trimSuffix "." .loadBalancedZone | lower)) }}
    {{- fail (printf "k8gb.dnsZones[%d].loadBalancedZone %q must be a subdomain of its parentZone %q" $index .loadBalancedZone .parentZone) }}
  {{- end }}
{{- end }}

{{- if gt (list .Values.extdns.enabled .Values.infoblox.enabled .Values.meridian.rfc2136.servers | compact | len) 1 }}
  {{- fail "only one provider can write the delegation; set one of extdns.enabled, infoblox.enabled and meridian.rfc2136.servers" }}
{{- end }}

{{- /* Checked here because a schema error would print the key. */}}
{{- with .Values.meridian.peerKey }}
  {{- if not (regexMatch `(?i)key\s+"?meridian-peers\.?"?\s*\{` .) }}
    {{- fail "meridian.peerKey must be the contents of a TSIG key file with a key named meridian-peers; create it with `tsig-keygen meridian-peers` and pass it with --set-file" }}
  {{- end }}
{{- end }}
{{- with .Values.meridian.rfc2136.key }}
  {{- if not (regexMatch `(?i)key\s+\S+\s*\{` .) }}
    {{- fail "meridian.rfc2136.key must be the contents of a TSIG key file; pass it with --set-file" }}
  {{- end }}
{{- end }}

{{- $replaceK8gb := .Values.meridian.replaceK8gb }}
{{- $coredns := .Values.coredns }}
{{- range $key, $value := dict "nameOverride" $coredns.nameOverride "isClusterService" $coredns.isClusterService "deployment.name" ($coredns.deployment).name }}
  {{- if and $replaceK8gb $value }}
    {{- fail (printf "coredns.%s changes the name or selector of CoreDNS's Deployment, so Meridian cannot take it over; remove it from the k8gb release first" $key) }}
  {{- end }}
{{- end }}

{{- /* The remaining checks read the cluster, so `helm template` skips them. */}}
{{- $otherName := include ($replaceK8gb | ternary "meridian.fullname" "meridian.corednsName") . }}
{{- if include "meridian.owns" (list . (lookup "apps/v1" "Deployment" .Release.Namespace $otherName)) }}
  {{- fail (printf "this upgrade would delete Deployment %s before its replacement is ready; set meridian.replaceK8gb=%t (see docs/from-k8gb.md)" $otherName (not $replaceK8gb)) }}
{{- end }}
{{- with lookup "apps/v1" "Deployment" .Release.Namespace "k8gb" }}
  {{- if and .spec.replicas (not (include "meridian.owns" (list $ .))) }}
    {{- fail (printf "k8gb is running in namespace %s, and two operators would overwrite each other's records; upgrade its release to this chart instead (see docs/from-k8gb.md)" $.Release.Namespace) }}
  {{- end }}
{{- end }}
