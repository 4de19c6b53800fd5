{{- if .Values.k8gb.deployRbac }}
{{- /* For users of meridian status, explain, doctor and console. The chart binds it to nobody. */}}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "meridian.fullname" . }}-viewer
  labels: {{- include "meridian.labels" (list .) | nindent 4 }}
rules:
  - apiGroups: [k8gb.io]
    resources: [gslbs, zonedelegations]
    verbs: [get, list, watch]
  - apiGroups: [k8gb.absa.oss]
    resources: [gslbs]
    verbs: [get, list, watch]
  - apiGroups: [externaldns.k8s.io]
    resources: [dnsendpoints]
    verbs: [get, list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [get, list, watch]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [meridian-fleet-state, meridian-history, meridian-traffic]
    verbs: [get, list, watch]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [meridian-operator]
    verbs: [get, list, watch]
  # meridian doctor looks for k8gb's operator.
  - apiGroups: [apps]
    resources: [deployments]
    resourceNames: [k8gb]
    verbs: [list]
{{- end }}
