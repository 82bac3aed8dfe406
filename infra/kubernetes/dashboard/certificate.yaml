# For both sides: browsers, and the gateways of the nodes. The URI is quicksilver://CLUSTER/NAME.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: dashboard }
spec:
  secretName: dashboard
  issuerRef: { kind: Issuer, name: quicksilver }
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  usages: [digital signature, server auth, client auth]
  uris: ["quicksilver://prod/dashboard"]
  # Names by which browsers reach it.
  dnsNames: [localhost, dashboard.quicksilver]
  duration: 2160h
  renewBefore: 1080h
