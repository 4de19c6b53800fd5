# Replaces the Gslb of every-cluster/22-failover.yaml. Apply it in every cluster.
apiVersion: k8gb.io/v1beta1
kind: Gslb
metadata:
  name: failover
  namespace: demo
  annotations:
    # Answered as a CNAME while no cluster is healthy.
    meridian/fallback-name: maintenance.example.net
spec:
  resourceRef: { apiVersion: networking.k8s.io/v1, kind: Ingress, name: failover }
  strategy: { type: failover, primaryGeoTag: eu, dnsTtlSeconds: 5 }
