apiVersion: v2
name: meridian
description: Global load balancing for Kubernetes over DNS
type: application
version: 0.3.0
appVersion: 0.3.0
kubeVersion: ">=1.27.0-0"
keywords: [dns, gslb, load-balancing, multi-cluster, k8gb]
