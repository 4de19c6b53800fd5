{{/* Helm's usual <release>-<name>, for a list of the root context and a name. */}}
{{- define "meridian.qualify" -}}
{{- $release := (first .).Release.Name -}}
{{- contains (last .) $release | ternary $release (printf "%s-%s" $release (last .)) | trunc 63 | trimSuffix "-" -}}
{{- end -}}

{{- define "meridian.fullname" -}}
{{- include "meridian.qualify" (list . "meridian") | trunc 55 | trimSuffix "-" -}}
{{- end -}}

{{/* The name that k8gb's chart gives to the CoreDNS Deployment and Service. */}}
{{- define "meridian.corednsName" -}}
{{- .Values.coredns.fullnameOverride | default (include "meridian.qualify" (list . "coredns")) -}}
{{- end -}}

{{- define "meridian.serviceName" -}}
{{- (.Values.coredns.service).name | default (include "meridian.corednsName" .) -}}
{{- end -}}

{{/*
When it replaces k8gb, the Deployment takes over the name and selector of CoreDNS's. Migration and rollback are then
ordinary rolling updates behind an unchanged Service.
*/}}
{{- define "meridian.deploymentName" -}}
{{- include (.Values.meridian.replaceK8gb | ternary "meridian.corednsName" "meridian.fullname") . -}}
{{- end -}}

{{- define "meridian.selectorLabels" -}}
app.kubernetes.io/name: {{ .Values.meridian.replaceK8gb | ternary "coredns" "meridian" }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "meridian.serviceAccountName" -}}
{{- .Values.meridian.serviceAccountName | default (.Values.k8gb.deployRbac | ternary (include "meridian.fullname" .) "k8gb") -}}
{{- end -}}

{{/* Labels for every object. Takes a list of the root context and, optionally, labels to add or override. */}}
{{- define "meridian.labels" -}}
{{- $root := first . -}}
{{- $labels := dict
  "app.kubernetes.io/name" "meridian"
  "app.kubernetes.io/instance" $root.Release.Name
  "app.kubernetes.io/version" $root.Chart.AppVersion
  "app.kubernetes.io/managed-by" $root.Release.Service
  "helm.sh/chart" (printf "%s-%s" $root.Chart.Name $root.Chart.Version | replace "+" "_")
-}}
{{- range rest . }}{{ $labels = mergeOverwrite $labels (. | default dict) }}{{ end -}}
{{- toYaml $labels -}}
{{- end -}}

{{/* Non-empty if an object from `lookup` belongs to this release. Takes a list of the root context and the object. */}}
{{- define "meridian.owns" -}}
{{- $release := (first .).Release -}}
{{- $annotations := dig "metadata" "annotations" dict (last .) -}}
{{- if and
  (eq (get $annotations "meta.helm.sh/release-name") $release.Name)
  (eq (get $annotations "meta.helm.sh/release-namespace") $release.Namespace)
}}true{{ end -}}
{{- end -}}
