hub:
  external:
    memberAnnotations:
      - service.beta.kubernetes.io/azure-load-balancer-ipv4: 10.10.16.10
      # These two are used only with converting.yaml.
      - service.beta.kubernetes.io/azure-load-balancer-ipv4: 10.10.16.11
      - service.beta.kubernetes.io/azure-load-balancer-ipv4: 10.10.16.12
regions:
  # Serves the applications of this cluster, also while its one member restarts.
  central: { enabled: true }
