{{- if .Values.k8gb.validatingAdmissionPolicy.enabled }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ include "meridian.fullname" . }}-annotations
  labels: {{- include "meridian.labels" (list .) | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [k8gb.io, k8gb.absa.oss]
        apiVersions: [v1beta1]
        resources: [gslbs]
        operations: [CREATE, UPDATE]
  matchConditions:
    # A Gslb that predates the policy must still be able to lose its finalizers.
    - name: not-being-deleted
      expression: "!has(object.metadata.deletionTimestamp)"
  variables:
    - name: addresses
      expression: object.metadata.?annotations[?'k8gb.io/exposed-ip-addresses'].orValue('')
    - name: hostnames
      expression: object.metadata.?annotations[?'k8gb.io/exposed-hostnames'].orValue('')
  validations:
    - expression: variables.addresses == '' || variables.addresses.split(',').all(item, isIP(item.trim()))
      message: annotation k8gb.io/exposed-ip-addresses must list IP addresses separated by commas, for example 192.0.2.1,2001:db8::1
    - expression: >-
        variables.hostnames == '' || variables.hostnames.split(',').all(item,
        size(item.trim()) <= 254 && item.trim().matches('^(?i)([a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?([.]|$))+$'))
      message: annotation k8gb.io/exposed-hostnames must list host names separated by commas, for example lb.example.com
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ include "meridian.fullname" . }}-annotations
  labels: {{- include "meridian.labels" (list .) | nindent 4 }}
spec:
  policyName: {{ include "meridian.fullname" . }}-annotations
  validationActions: [Deny]
{{- end }}
