# That of a node is refused: the node would send its state to itself. The URI is quicksilver://CLUSTER/NAME.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: backup }
spec:
  secretName: backup-certificate
  issuerRef: { kind: Issuer, name: quicksilver }
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  usages: [digital signature, server auth, client auth]
  uris: ["quicksilver://prod/backup"]
  dnsNames: [backup]
  duration: 2160h
  renewBefore: 1080h
