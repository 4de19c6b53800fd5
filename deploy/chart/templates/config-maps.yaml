{{- if .Values.meridian.geoip.map }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: meridian-geo-map
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "meridian.labels" (list .) | nindent 4 }}
data:
  geo.yaml: {{ toYaml .Values.meridian.geoip.map | quote }}
{{- end }}
{{- if .Values.meridian.replaceK8gb }}
---
# CoreDNS reads its zones from here during the migration and after a rollback, so Helm must not delete it.
# The operator writes the data.
apiVersion: v1
kind: ConfigMap
metadata:
  name: k8gb-zone-delegation
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "meridian.labels" (list .) | nindent 4 }}
{{- end }}
