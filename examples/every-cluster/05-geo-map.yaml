# Maps networks to geo tags for the geoip strategy. In production you would usually add a MaxMind database
# (MERIDIAN_GEOIP_DATABASE) and keep this map for networks that it does not cover, such as private ones.
apiVersion: v1
kind: Namespace
metadata:
  name: k8gb
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: meridian-geo-map
  namespace: k8gb
data:
  geo.yaml: |
    networks:
      # The clusters' load balancer addresses.
      192.0.2.0/24: eu
      198.51.100.0/24: us
      203.0.113.0/24: za
      # Client networks: the nearest cluster, or several in order of preference.
      10.1.0.0/16: eu
      10.2.0.0/16: us
      10.3.0.0/16: [za, eu]
