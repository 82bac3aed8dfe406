apiVersion: apps/v1
kind: StatefulSet
metadata: { name: ap }
spec:
  serviceName: ap
  # Each one needs a certificate: in certificates.yaml, and below.
  replicas: 3
  template:
    spec:
      containers:
        - name: node
          env:
            - { name: Quicksilver__Role, value: replica }
            - { name: Quicksilver__Region, value: ap }
            - { name: Quicksilver__Upstreams, value: "hub-0.hub:30000,hub-1.hub:30000,hub-2.hub:30000" }
      volumes:
        - name: secrets
          projected:
            defaultMode: 0440
            sources:
              - configMap: { name: authorities }
              - secret: { name: membership }
              - secret: { name: ap-0, items: [{ key: tls.crt, path: ap-0.pem }, { key: tls.key, path: ap-0.key }] }
              - secret: { name: ap-1, items: [{ key: tls.crt, path: ap-1.pem }, { key: tls.key, path: ap-1.key }] }
              - secret: { name: ap-2, items: [{ key: tls.crt, path: ap-2.pem }, { key: tls.key, path: ap-2.key }] }
