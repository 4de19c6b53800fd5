# Replaces the Gslb of every-cluster/22-failover.yaml. Apply it in every cluster.
apiVersion: k8gb.io/v1beta1
kind: Gslb
metadata:
  name: failover
  namespace: demo
  annotations:
    # A recovered cluster gets its traffic back in ten steps, over this time.
    meridian/slow-start: 5m
spec:
  resourceRef: { apiVersion: networking.k8s.io/v1, kind: Ingress, name: failover }
  strategy: { type: failover, primaryGeoTag: eu, dnsTtlSeconds: 5 }
