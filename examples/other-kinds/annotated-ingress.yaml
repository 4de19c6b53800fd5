apiVersion: v1
kind: Service
metadata:
  name: annotated
  namespace: demo
spec:
  ports: [{ name: http, port: 80 }]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: annotated
  namespace: demo
  labels: { kubernetes.io/service-name: annotated }
addressType: IPv4
ports: [{ name: http, port: 80 }]
endpoints: [{ addresses: [10.244.8.3], conditions: { ready: true } }]
---
# The k8gb.io/strategy annotation creates a Gslb with the same name. Removing the annotation deletes it.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: annotated
  namespace: demo
  annotations:
    k8gb.io/strategy: roundRobin
    k8gb.io/dns-ttl-seconds: "10"
spec:
  rules:
    - host: annotated.cloud.example.com
      http:
        paths:
          - path: /
            pathType: Prefix
            backend: { service: { name: annotated, port: { name: http } } }
