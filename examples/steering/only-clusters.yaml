# Replaces the Gslb of every-cluster/22-failover.yaml. Apply it in every cluster.
apiVersion: k8gb.io/v1beta1
kind: Gslb
metadata:
  name: failover
  namespace: demo
  annotations:
    # us is never answered, even if eu and za are down.
    meridian/only-clusters: eu,za
spec:
  resourceRef: { apiVersion: networking.k8s.io/v1, kind: Ingress, name: failover }
  strategy: { type: failover, primaryGeoTag: eu, dnsTtlSeconds: 5 }
