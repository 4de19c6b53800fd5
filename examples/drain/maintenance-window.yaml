# Drains eu over 10 minutes once it is applied, and gives the traffic back in the last 30 minutes before "until".
apiVersion: v1
kind: ConfigMap
metadata:
  name: eu-maintenance-window
  namespace: k8gb # the operator's namespace
  labels:
    meridian/drain: "true"
  annotations:
    meridian/drain-over: 10m
    meridian/undrain-over: 30m
data:
  cluster: eu
  until: "2099-01-31T18:00:00Z"
