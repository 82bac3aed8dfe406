hub:
  name: hub-us
  external:
    memberAnnotations:
      - service.beta.kubernetes.io/azure-load-balancer-ipv4: 10.30.16.10
# A copy of the Secret in the first cluster.
tls: { authoritySecret: authority }
regions:
  us: { enabled: true }
