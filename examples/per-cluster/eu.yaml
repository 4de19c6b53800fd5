# The load balancer addresses that an ingress controller would write to the Ingresses of cluster eu.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: roundrobin
  namespace: demo
status:
  loadBalancer:
    ingress:
      - ip: 192.0.2.1
      - ip: 192.0.2.2
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: weighted
  namespace: demo
status:
  loadBalancer:
    ingress:
      - ip: 192.0.2.1
      - ip: 192.0.2.2
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: failover
  namespace: demo
status:
  loadBalancer:
    ingress:
      - ip: 192.0.2.1
      - ip: 192.0.2.2
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: geoip
  namespace: demo
status:
  loadBalancer:
    ingress:
      - ip: 192.0.2.1
      - ip: 192.0.2.2
