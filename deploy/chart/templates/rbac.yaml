{{- if .Values.k8gb.deployRbac }}
{{- $permissions := tpl (.Files.Get "files/permissions.yaml") . | fromYaml }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "meridian.serviceAccountName" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "meridian.labels" (list .) | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "meridian.fullname" . }}
  labels: {{- include "meridian.labels" (list .) | nindent 4 }}
rules:
  {{- toYaml $permissions.cluster | nindent 2 }}
  {{- range list "gatewayapi" "istio" "openshift" "traefik" "contour" }}
  {{- if (get $.Values . | default dict).enabled }}
  {{- toYaml (get $permissions .) | nindent 2 }}
  {{- end }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "meridian.fullname" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "meridian.labels" (list .) | nindent 4 }}
rules:
  {{- toYaml $permissions.namespace | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ include "meridian.fullname" . }}
  labels: {{- include "meridian.labels" (list .) | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ include "meridian.fullname" . }}
subjects:
  - kind: ServiceAccount
    name: {{ include "meridian.serviceAccountName" . }}
    namespace: {{ quote .Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "meridian.fullname" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "meridian.labels" (list .) | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "meridian.fullname" . }}
subjects:
  - kind: ServiceAccount
    name: {{ include "meridian.serviceAccountName" . }}
    namespace: {{ quote .Release.Namespace }}
{{- end }}
