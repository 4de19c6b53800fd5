# Replaces the Gslb of every-cluster/22-failover.yaml. Apply it in every cluster.
apiVersion: k8gb.io/v1beta1
kind: Gslb
metadata:
  name: failover
  namespace: demo
  annotations:
    # eu and us serve together. za is used only if both are down.
    meridian/failover-order: eu+us,za
    # Within the group, eu gets three of every four answers.
    meridian/weights: eu=3,us=1,za=1
spec:
  resourceRef: { apiVersion: networking.k8s.io/v1, kind: Ingress, name: failover }
  strategy: { type: failover, primaryGeoTag: eu, dnsTtlSeconds: 5 }
