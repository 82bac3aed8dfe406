apiVersion: apps/v1
kind: StatefulSet
metadata: { name: eu }
spec:
  serviceName: eu
  # Each one needs a certificate: in certificates.yaml, and below.
  replicas: 2
  template:
    spec:
      containers:
        - name: node
          env:
            - { name: Quicksilver__Role, value: replica }
            - { name: Quicksilver__Region, value: eu }
            - { name: Quicksilver__Upstreams, value: "hub-0.hub:30000,hub-1.hub:30000,hub-2.hub:30000" }
      volumes:
        - name: secrets
          projected:
            defaultMode: 0440
            sources:
              - configMap: { name: authorities }
              - secret: { name: membership }
              - secret: { name: eu-0, items: [{ key: tls.crt, path: eu-0.pem }, { key: tls.key, path: eu-0.key }] }
              - secret: { name: eu-1, items: [{ key: tls.crt, path: eu-1.pem }, { key: tls.key, path: eu-1.key }] }
