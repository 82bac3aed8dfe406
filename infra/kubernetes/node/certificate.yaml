apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: any }
spec:
  issuerRef: { kind: Issuer, name: quicksilver }
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  usages: [digital signature, server auth, client auth]
  # For monitoring, as its server_name, for HTTP as eu-gateway.quicksilver.svc, and for port-forward.
  # Nodes and clients look at the URI only.
  dnsNames: [quicksilver, "*.quicksilver.svc", localhost]
  # A node warns in the last quarter of the duration.
  duration: 2160h
  renewBefore: 1080h
