coredns:
  rollingUpdate:
    maxUnavailable: 1
