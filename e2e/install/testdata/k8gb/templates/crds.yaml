{{- range list
  (list "gslbs" "k8gb.io" "Gslb" "v1beta1" "Namespaced")
  (list "gslbs" "k8gb.absa.oss" "Gslb" "v1beta1" "Namespaced")
  (list "zonedelegations" "k8gb.io" "ZoneDelegation" "v1beta1" "Cluster")
  (list "dnsendpoints" "externaldns.k8s.io" "DNSEndpoint" "v1alpha1" "Namespaced")
}}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: {{ index . 0 }}.{{ index . 1 }}
  annotations: { api-approved.kubernetes.io: unapproved }
spec:
  group: {{ index . 1 }}
  names: { plural: {{ index . 0 }}, kind: {{ index . 2 }} }
  scope: {{ index . 4 }}
  versions:
    - name: {{ index . 3 }}
      served: true
      storage: true
      subresources: { status: {} }
      schema: { openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true } }
{{- end }}
