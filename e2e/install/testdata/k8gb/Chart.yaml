apiVersion: v2
name: k8gb
version: 0.21.0
description: >-
  A model of a k8gb release, with the object names, selectors, ports, permissions and ownership that a migration depends on.
  CoreDNS is real but serves fixed records, and the operator does nothing.
