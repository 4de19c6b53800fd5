# weighted.cloud.example.com resolves to one cluster per query: eu 50% of the time, us 30% and za 20%.
apiVersion: v1
kind: Service
metadata:
  name: weighted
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
  name: weighted
  namespace: demo
  labels:
    kubernetes.io/service-name: weighted
addressType: IPv4
endpoints:
  - addresses:
      - 10.244.2.11
    conditions:
      ready: true
  - addresses:
      - 10.244.2.12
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
  name: weighted
  namespace: demo
spec:
  rules:
    - host: weighted.cloud.example.com
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: weighted
                port:
                  name: http
---
apiVersion: k8gb.io/v1beta1
kind: Gslb
metadata:
  name: weighted
  namespace: demo
spec:
  resourceRef:
    apiVersion: networking.k8s.io/v1
    kind: Ingress
    name: weighted
  strategy:
    type: roundRobin
    dnsTtlSeconds: 5
    weight:
      eu: 5
      us: 3
      za: 2
