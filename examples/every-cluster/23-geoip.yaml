# geoip.cloud.example.com resolves to the cluster nearest to the client, or to all if its location is unknown.
apiVersion: v1
kind: Service
metadata:
  name: geoip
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
  name: geoip
  namespace: demo
  labels:
    kubernetes.io/service-name: geoip
addressType: IPv4
endpoints:
  - addresses:
      - 10.244.4.11
    conditions:
      ready: true
  - addresses:
      - 10.244.4.12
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
  name: geoip
  namespace: demo
spec:
  rules:
    - host: geoip.cloud.example.com
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: geoip
                port:
                  name: http
---
apiVersion: k8gb.io/v1beta1
kind: Gslb
metadata:
  name: geoip
  namespace: demo
spec:
  resourceRef:
    apiVersion: networking.k8s.io/v1
    kind: Ingress
    name: geoip
  strategy:
    type: geoip
    dnsTtlSeconds: 5
