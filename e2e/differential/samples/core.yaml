apiVersion: v1
kind: ConfigMap
metadata: { name: settings }
immutable: true
data: { color: blue }
binaryData: { logo: AAEC }
---
apiVersion: v1
kind: Secret
metadata: { name: certificate }
type: kubernetes.io/tls
data: { tls.crt: AAEC }
stringData: { tls.key: text }
---
apiVersion: v1
kind: Namespace
metadata: { name: shop, labels: { team: web } }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: web }
automountServiceAccountToken: false
imagePullSecrets: [{ name: registry }]
---
apiVersion: v1
kind: Node
metadata: { name: node-1 }
spec:
  podCIDR: 10.244.0.0/24
  providerID: example://node-1
  unschedulable: true
  taints: [{ key: dedicated, value: web, effect: NoSchedule }]
status:
  capacity: { cpu: "2" }
---
apiVersion: v1
kind: LimitRange
metadata: { name: limits }
spec:
  limits:
    - { type: Container, min: { cpu: 100m }, max: { cpu: "2" }, default: { cpu: "1" } }
---
apiVersion: v1
kind: ResourceQuota
metadata: { name: quota }
spec:
  hard: { pods: "10", requests.cpu: "4" }
  scopes: [NotTerminating]
---
apiVersion: v1
kind: Event
metadata: { name: core }
involvedObject: { kind: Pod, namespace: default, name: web }
reason: Started
message: Started the container
type: Normal
count: 1
firstTimestamp: "2019-01-01T00:00:00Z"
source: { component: kubelet }
---
apiVersion: events.k8s.io/v1
kind: Event
metadata: { name: series }
regarding: { kind: Pod, namespace: default, name: web }
eventTime: "2019-01-01T00:00:00.000000Z"
reportingController: example.com/web
reportingInstance: web-1
action: Start
reason: Started
note: Started the container
type: Normal
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: { name: leader }
spec:
  {
    holderIdentity: web-1,
    leaseDurationSeconds: 15,
    leaseTransitions: 1,
    renewTime: "2019-01-01T00:00:00.000000Z",
  }
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: { name: high }
value: 1000
preemptionPolicy: Never
---
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata: { name: sandbox }
handler: runsc
overhead: { podFixed: { cpu: 100m } }
scheduling: { nodeSelector: { sandbox: "true" }, tolerations: [{ key: sandbox, operator: Exists }] }
---
apiVersion: certificates.k8s.io/v1
kind: CertificateSigningRequest
metadata: { name: web }
spec:
  signerName: example.com/signer
  expirationSeconds: 3600
  usages: [client auth]
  request: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlHTk1FRUNBUUF3RGpFTU1Bb0dBMVVFQXd3RGQyVmlNQ293QlFZREsyVndBeUVBTEZuOGxQMzlNUTRXbGtUego2S2hDN2YxYlozRDY5OEpkZ1lLQ2IxTWROQlNnQURBRkJnTXJaWEFEUVFDVGRVbENwSHFrWnB6V3NLVVJ3dkxRClhZMkdKbEt4L3NERUtmOVlQclhsZERnOWpPc3R3eHViclhrZ2pURGlqMjZDaFhraGdJSERlM3hXdzZ4cXBWY0IKLS0tLS1FTkQgQ0VSVElGSUNBVEUgUkVRVUVTVC0tLS0tCg==
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata: { name: reports }
spec:
  matchingPrecedence: 500
  priorityLevelConfiguration: { name: workload-low }
  distinguisherMethod: { type: ByUser }
  rules:
    - subjects: [{ kind: User, user: { name: reporter } }]
      resourceRules: [{ verbs: [list], apiGroups: [""], resources: [pods], namespaces: ["*"] }]
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: PriorityLevelConfiguration
metadata: { name: reports }
spec:
  type: Limited
  limited: { nominalConcurrencyShares: 5, limitResponse: { type: Queue, queuing: { queues: 16 } } }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: widgets.example.com }
spec:
  group: example.com
  scope: Namespaced
  names: { plural: widgets, kind: Widget }
  versions:
    - { name: v1, served: true, storage: true, schema: { openAPIV3Schema: { type: object } } }
