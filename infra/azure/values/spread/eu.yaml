hub:
  name: hub-eu
  external:
    memberAnnotations:
      - service.beta.kubernetes.io/azure-load-balancer-ipv4: 10.20.16.10
# A copy of the Secret in the first cluster.
tls: { authoritySecret: authority }
regions:
  eu: { enabled: true }
# The storage account is in this region.
backup: { enabled: true }
