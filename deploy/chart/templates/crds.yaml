{{- /*
The CRDs are templates because Helm never upgrades a chart's crds/ folder. A CRD that belongs to something else, such as
external-dns, is left alone. One that this release inherited from k8gb is rendered until it has the keep policy, whatever the
values say: Helm would otherwise delete it with all its objects.
*/}}
{{- $legacy := .Values.k8gb.installLegacyCrds }}
{{- if kindIs "invalid" $legacy }}{{ $legacy = .Values.meridian.replaceK8gb }}{{ end }}
{{- range $path, $_ := .Files.Glob "files/crds/*.yaml" }}
{{- $crd := $.Files.Get $path | fromYaml }}
{{- $render := and $.Values.k8gb.deployCrds (or $legacy (ne $crd.spec.group "k8gb.absa.oss")) }}
{{- if or $render $.Values.meridian.replaceK8gb }}
  {{- with lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" $crd.metadata.name }}
    {{- $isKept := eq (dig "metadata" "annotations" "helm.sh/resource-policy" "" .) "keep" }}
    {{- $render = and (include "meridian.owns" (list $ .)) (or $render (not $isKept)) }}
  {{- end }}
{{- end }}
{{- if $render }}
{{- $_ := set $crd.metadata.annotations "helm.sh/resource-policy" "keep" }}
{{- $_ := set $crd.metadata.annotations "argocd.argoproj.io/sync-options" "Prune=false,Delete=false" }}
---
{{ toYaml $crd }}
{{- end }}
{{- end }}
