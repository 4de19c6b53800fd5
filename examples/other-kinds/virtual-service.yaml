apiVersion: v1
kind: Service
metadata:
  name: mesh
  namespace: demo
spec:
  ports: [{ name: http, port: 80 }]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: mesh
  namespace: demo
  labels: { kubernetes.io/service-name: mesh }
addressType: IPv4
ports: [{ name: http, port: 80 }]
endpoints: [{ addresses: [10.244.8.2], conditions: { ready: true } }]
---
# The host gets the addresses of the Service, in any namespace, whose labels or Pod selector match spec.selector.
apiVersion: networking.istio.io/v1
kind: Gateway
metadata:
  name: public
  namespace: demo
spec:
  selector: { app: istio-ingressgateway }
  servers:
    - port: { number: 80, name: http, protocol: HTTP }
      hosts: [mesh.cloud.example.com]
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata:
  name: mesh
  namespace: demo
spec:
  hosts: [mesh.cloud.example.com]
  gateways: [public]
  http:
    - route: [{ destination: { host: mesh.demo.svc.cluster.local, port: { number: 80 } } }]
---
apiVersion: k8gb.io/v1beta1
kind: Gslb
metadata:
  name: mesh
  namespace: demo
spec:
  resourceRef: { apiVersion: networking.istio.io/v1, kind: VirtualService, name: mesh }
  strategy: { type: roundRobin }
