apiVersion: apps/v1
kind: StatefulSet
metadata: { name: ap-edge }
spec:
  serviceName: ap-edge
  # Each one needs a certificate: in certificates.yaml, and below.
  replicas: 2
  template:
    spec:
      containers:
        - name: node
          env:
            - { name: Quicksilver__Role, value: replica }
            - { name: Quicksilver__Region, value: ap }
            - { name: Quicksilver__Upstreams, value: "hub-0.hub:30000,hub-1.hub:30000,hub-2.hub:30000" }
            # 4 GiB
            - { name: Quicksilver__Cache__MaxBytes, value: "4294967296" }
      volumes:
        - name: secrets
          projected:
            defaultMode: 0440
            sources:
              - configMap: { name: authorities }
              - secret: { name: membership }
              - secret: { name: ap-edge-0, items: [{ key: tls.crt, path: ap-edge-0.pem }, { key: tls.key, path: ap-edge-0.key }] }
              - secret: { name: ap-edge-1, items: [{ key: tls.crt, path: ap-edge-1.pem }, { key: tls.key, path: ap-edge-1.key }] }
