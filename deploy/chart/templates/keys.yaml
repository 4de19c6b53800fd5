{{- range $use, $key := dict "tsig" .Values.meridian.peerKey "parent" .Values.meridian.rfc2136.key }}
{{- if $key }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "meridian.fullname" $ }}-{{ $use }}-key
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "meridian.labels" (list $ (dict "meridian/dns-keys" $use)) | nindent 4 }}
data:
  {{ $use }}.key: {{ b64enc $key }}
{{- end }}
{{- end }}
