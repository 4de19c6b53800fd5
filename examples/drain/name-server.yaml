# Drains eu, and takes its name server out of the zone's delegation. Apply it before maintenance that stops the DNS Pods.
apiVersion: v1
kind: ConfigMap
metadata:
  name: eu-node-replacement
  namespace: k8gb # the operator's namespace
  labels:
    meridian/drain: "true"
  annotations:
    meridian/drain-name-server: "true"
data:
  cluster: eu
  until: "2099-01-31T18:00:00Z"
