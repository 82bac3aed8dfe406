hub:
  external:
    domain: quicksilver.internal
    annotations:
      service.beta.kubernetes.io/azure-load-balancer-internal: "true"
      service.beta.kubernetes.io/azure-load-balancer-internal-subnet: gateways
    # modules/names.bicep gives them the names hub-0.quicksilver.internal and so on.
    memberAnnotations:
      - service.beta.kubernetes.io/azure-load-balancer-ipv4: 10.10.16.10
      - service.beta.kubernetes.io/azure-load-balancer-ipv4: 10.10.16.11
      - service.beta.kubernetes.io/azure-load-balancer-ipv4: 10.10.16.12
backup:
  podLabels: { azure.workload.identity/use: "true" }
