# Replaces the Gslb of every-cluster/22-failover.yaml. Apply it in every cluster.
apiVersion: k8gb.io/v1beta1
kind: Gslb
metadata:
  name: failover
  namespace: demo
  annotations:
    # Only public addresses are used, apart from this one.
    meridian/address-filter: public,!192.0.2.2/32
spec:
  resourceRef: { apiVersion: networking.k8s.io/v1, kind: Ingress, name: failover }
  strategy: { type: failover, primaryGeoTag: eu, dnsTtlSeconds: 5 }
