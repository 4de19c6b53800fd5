# The rules match a resource that does not exist, so no webhook is ever called.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: { name: gadgets }
webhooks:
  - name: validate.example.com
    admissionReviewVersions: [v1]
    sideEffects: None
    failurePolicy: Ignore
    timeoutSeconds: 5
    clientConfig: { service: { namespace: default, name: webhook, path: /validate } }
    rules:
      [{ apiGroups: [unused.example.com], apiVersions: [v1], resources: [gadgets], operations: [CREATE] }]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: { name: gadgets }
webhooks:
  - name: mutate.example.com
    admissionReviewVersions: [v1]
    sideEffects: None
    reinvocationPolicy: IfNeeded
    clientConfig: { url: "https://127.0.0.1:1/mutate" }
    rules:
      [{ apiGroups: [unused.example.com], apiVersions: [v1], resources: [gadgets], operations: [CREATE] }]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: { name: gadgets }
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      [{ apiGroups: [unused.example.com], apiVersions: [v1], resources: [gadgets], operations: [CREATE] }]
  validations: [{ expression: object.spec.size < 5, message: too large, reason: Invalid }]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: { name: gadgets }
spec: { policyName: gadgets, validationActions: [Deny] }
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: { name: gadgets }
spec:
  reinvocationPolicy: Never
  matchConstraints:
    resourceRules:
      [{ apiGroups: [unused.example.com], apiVersions: [v1], resources: [gadgets], operations: [CREATE] }]
  mutations: [{ patchType: ApplyConfiguration, applyConfiguration: { expression: "Object{}" } }]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: { name: gadgets }
spec: { policyName: gadgets }
