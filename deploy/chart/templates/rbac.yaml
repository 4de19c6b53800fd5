{{- if .Values.k8gb.deployRbac }}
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
  # Gslbs are created for annotated Ingresses and for migrated legacy Gslbs.
  - apiGroups: [k8gb.io]
    resources: [gslbs]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [k8gb.io]
    resources: [zonedelegations]
    verbs: [list, watch, create, update]
  - apiGroups: [k8gb.io]
    resources: [zonedelegations/status]
    verbs: [update]
  - apiGroups: [k8gb.absa.oss]
    resources: [gslbs]
    verbs: [get, list, watch, patch]
  # OwnerReferencesPermissionEnforcement requires update on an owner's finalizers, and delete on an object whose owners change.
  - apiGroups: [k8gb.io, k8gb.absa.oss]
    resources: [gslbs/status, gslbs/finalizers]
    verbs: [update]
  - apiGroups: [networking.k8s.io]
    resources: [ingresses/finalizers]
    verbs: [update]
  # Ingresses are written for Gslbs that embed one.
  - apiGroups: [networking.k8s.io]
    resources: [ingresses]
    verbs: [get, list, watch, create, update, patch, delete]
  - apiGroups: [externaldns.k8s.io]
    resources: [dnsendpoints]
    verbs: [get, list, watch, create, update, delete]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, watch]
  # Nodes are read only for Services of type NodePort.
  - apiGroups: [""]
    resources: [services, nodes]
    verbs: [list, watch]
  # To notice when the Gateway API or Istio is installed.
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    verbs: [list, watch]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
  {{- if .Values.gatewayapi.enabled }}
  - apiGroups: [gateway.networking.k8s.io]
    resources: [gateways, listenersets, referencegrants, httproutes, grpcroutes, tlsroutes, tcproutes, udproutes]
    verbs: [list, watch]
  {{- end }}
  {{- if .Values.istio.enabled }}
  - apiGroups: [networking.istio.io]
    resources: [virtualservices, gateways]
    verbs: [list, watch]
  {{- end }}
  {{- if .Values.openshift.enabled }}
  # OpenShift requires this to set the host of an Ingress.
  - apiGroups: [route.openshift.io]
    resources: [routes/custom-host]
    verbs: [create, update]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "meridian.fullname" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "meridian.labels" (list .) | nindent 4 }}
rules:
  # Serial numbers, the last known targets of peers, and the GeoIP map.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get, list, watch, create, update, delete]
  # TSIG and DNSSEC keys are found by label. RBAC cannot restrict list by label, or create by name.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [list, watch, create]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [meridian-known-keys]
    verbs: [get, update]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [meridian-operator]
    verbs: [get, update]
  - apiGroups: [""]
    resources: [namespaces]
    resourceNames: [{{ quote .Release.Namespace }}]
    verbs: [get]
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
