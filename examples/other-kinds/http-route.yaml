apiVersion: v1
kind: Service
metadata:
  name: route
  namespace: demo
spec:
  ports: [{ name: http, port: 80 }]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: route
  namespace: demo
  labels: { kubernetes.io/service-name: route }
addressType: IPv4
ports: [{ name: http, port: 80 }]
endpoints: [{ addresses: [10.244.8.1], conditions: { ready: true } }]
---
# The host gets the addresses in the Gateway's status. If no Gateway controller runs, as in the playground,
# annotate the Gslb with k8gb.io/exposed-ip-addresses.
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata:
  name: edge
  namespace: demo
spec:
  gatewayClassName: any
  listeners: [{ name: http, port: 80, protocol: HTTP }]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: route
  namespace: demo
spec:
  hostnames: [route.cloud.example.com]
  parentRefs: [{ name: edge }]
  rules:
    - backendRefs: [{ name: route, port: 80 }]
---
apiVersion: k8gb.io/v1beta1
kind: Gslb
metadata:
  name: route
  namespace: demo
spec:
  resourceRef: { apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, name: route }
  strategy: { type: roundRobin }
