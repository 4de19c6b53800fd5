# The namespace of the example applications.
apiVersion: v1
kind: Namespace
metadata:
  name: demo
