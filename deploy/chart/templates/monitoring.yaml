{{- if or .Values.k8gb.exposeMetrics .Values.k8gb.serviceMonitor.enabled }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Values.meridian.replaceK8gb | ternary "k8gb" (include "meridian.fullname" .) }}-metrics
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "meridian.labels" (list . (dict "app.kubernetes.io/component" "metrics")) | nindent 4 }}
spec:
  selector: {{- include "meridian.selectorLabels" . | nindent 4 }}
  ports:
    - { name: metrics, port: {{ include "meridian.metricsPort" . }}, targetPort: metrics, protocol: TCP }
{{- end }}
{{- if .Values.k8gb.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "meridian.fullname" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "meridian.labels" (list . .Values.k8gb.serviceMonitor.labels) | nindent 4 }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: meridian
      app.kubernetes.io/instance: {{ quote .Release.Name }}
      app.kubernetes.io/component: metrics
  endpoints:
    - port: metrics
      # Keeps a Gslb's namespace label from being replaced with the Pod's.
      honorLabels: true
{{- end }}
{{- if .Values.meridian.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "meridian.fullname" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "meridian.labels" (list . .Values.meridian.prometheusRule.labels) | nindent 4 }}
{{- $runbook := .Values.meridian.prometheusRule.runbookUrl | default "docs/runbook.md" }}
spec: {{- .Files.Get "files/alerts.yaml" | replace "docs/runbook.md" $runbook | nindent 2 }}
{{- end }}
{{- if .Values.meridian.grafanaDashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "meridian.fullname" . }}-dashboard
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "meridian.labels" (list . .Values.meridian.grafanaDashboard.labels) | nindent 4 }}
data:
  meridian.json: | {{- .Files.Get "files/dashboard.json" | nindent 4 }}
{{- end }}
