# failover.cloud.example.com resolves to eu while it is healthy, and otherwise to the other clusters.
apiVersion: v1
kind: Service
metadata:
  name: failover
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
  name: failover
  namespace: demo
  labels:
    kubernetes.io/service-name: failover
addressType: IPv4
endpoints:
  - addresses:
      - 10.244.3.11
    conditions:
      ready: true
  - addresses:
      - 10.244.3.12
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
  name: failover
  namespace: demo
spec:
  rules:
    - host: failover.cloud.example.com
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: failover
                port:
                  name: http
---
apiVersion: k8gb.io/v1beta1
kind: Gslb
metadata:
  name: failover
  namespace: demo
spec:
  resourceRef:
    apiVersion: networking.k8s.io/v1
    kind: Ingress
    name: failover
  strategy:
    type: failover
    primaryGeoTag: eu
    dnsTtlSeconds: 5
