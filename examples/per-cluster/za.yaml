# The load balancer addresses that an ingress controller would write to the Ingresses of cluster za.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: roundrobin
  namespace: demo
status:
  loadBalancer:
    ingress:
      - ip: 203.0.113.1
      - ip: 203.0.113.2
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: weighted
  namespace: demo
status:
  loadBalancer:
    ingress:
      - ip: 203.0.113.1
      - ip: 203.0.113.2
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: failover
  namespace: demo
status:
  loadBalancer:
    ingress:
      - ip: 203.0.113.1
      - ip: 203.0.113.2
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: geoip
  namespace: demo
status:
  loadBalancer:
    ingress:
      - ip: 203.0.113.1
      - ip: 203.0.113.2
