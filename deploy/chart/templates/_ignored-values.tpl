{{/* The paths of the values that no template reads, separated by commas. */}}
{{- define "meridian.ignoredValues" -}}
{{- $supported := .Files.Get "files/supported-values.yaml" | fromYaml -}}
{{- include "meridian.ignoredBelow" (list $supported "" .Values) | splitList "," | compact | uniq | join ", " -}}
{{- end -}}

{{/* Takes a list of the supported keys, a path and the value at that path. */}}
{{- define "meridian.ignoredBelow" -}}
{{- $supported := index . 0 -}}
{{- $path := index . 1 -}}
{{- $values := index . 2 -}}
{{- if and (hasKey $supported $path) (kindIs "map" $values) -}}
  {{- range $key, $value := $values -}}
    {{- if not (has $key (get $supported $path)) -}}
      {{- range get $supported $path -}}
        {{- if eq (lower .) (lower $key) -}}
          {{- fail (printf "%s%s is misspelled; write %s%s" $path $key $path .) -}}
        {{- end -}}
      {{- end -}}
      {{- printf "%s%s," $path $key -}}
    {{- else if kindIs "slice" $value -}}
      {{- range $value -}}
        {{- include "meridian.ignoredBelow" (list $supported (printf "%s%s[]." $path $key) .) -}}
      {{- end -}}
    {{- else -}}
      {{- include "meridian.ignoredBelow" (list $supported (printf "%s%s." $path $key) $value) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end -}}
