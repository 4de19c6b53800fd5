# Every cluster is authoritative for cloud.example.com, which the parent zone example.com delegates to them.
apiVersion: k8gb.io/v1beta1
kind: ZoneDelegation
metadata:
  name: cloud-example-com
spec:
  loadBalancedZone: cloud.example.com
  parentZone: example.com
  dnsZoneNegTTL: 30
