# roundrobin.cloud.example.com resolves to the addresses of all healthy clusters, in rotating order.
apiVersion: v1
kind: Service
metadata:
  name: roundrobin
  namespace: demo
spec:
  ports:
    - name: http
      port: 80
      targetPort: 8080
---
# Stands in for the application's Pods. The host is healthy in this cluster while at least one endpoint is ready.
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: roundrobin
  namespace: demo
  labels:
    kubernetes.io/service-name: roundrobin
addressType: IPv4
endpoints:
  - addresses:
      - 10.244.1.11
    conditions:
      ready: true
  - addresses:
      - 10.244.1.12
    conditions:
      ready: true
ports:
  - name: http
    port: 8080
    protocol: TCP
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: roundrobin
  namespace: demo
spec:
  rules:
    - host: roundrobin.cloud.example.com
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: roundrobin
                port:
                  name: http
---
apiVersion: k8gb.io/v1beta1
kind: Gslb
metadata:
  name: roundrobin
  namespace: demo
spec:
  resourceRef:
    apiVersion: networking.k8s.io/v1
    kind: Ingress
    name: roundrobin
  strategy:
    type: roundRobin
    dnsTtlSeconds: 5
