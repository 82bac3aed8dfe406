apiVersion: apps/v1
kind: StatefulSet
metadata: { name: ap-edge }
spec:
  serviceName: ap-edge
  # Up to 16. Each one has a certificate: in certificates.yaml, and below.
  replicas: 2
  # operator.yaml replaces the pods: a rolling update of Kubernetes stops one even if another one is down.
  # The null removes the default from an existing StatefulSet, which would otherwise reject OnDelete.
  updateStrategy: { type: OnDelete, rollingUpdate: null }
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
              - secret: { name: membership, optional: true }
              - secret: { name: ap-edge-0, items: [{ key: tls.crt, path: ap-edge-0.pem }, { key: tls.key, path: ap-edge-0.key }] }
              - secret: { name: ap-edge-1, items: [{ key: tls.crt, path: ap-edge-1.pem }, { key: tls.key, path: ap-edge-1.key }] }
              - secret: { name: ap-edge-2, optional: true, items: [{ key: tls.crt, path: ap-edge-2.pem }, { key: tls.key, path: ap-edge-2.key }] }
              - secret: { name: ap-edge-3, optional: true, items: [{ key: tls.crt, path: ap-edge-3.pem }, { key: tls.key, path: ap-edge-3.key }] }
              - secret: { name: ap-edge-4, optional: true, items: [{ key: tls.crt, path: ap-edge-4.pem }, { key: tls.key, path: ap-edge-4.key }] }
              - secret: { name: ap-edge-5, optional: true, items: [{ key: tls.crt, path: ap-edge-5.pem }, { key: tls.key, path: ap-edge-5.key }] }
              - secret: { name: ap-edge-6, optional: true, items: [{ key: tls.crt, path: ap-edge-6.pem }, { key: tls.key, path: ap-edge-6.key }] }
              - secret: { name: ap-edge-7, optional: true, items: [{ key: tls.crt, path: ap-edge-7.pem }, { key: tls.key, path: ap-edge-7.key }] }
              - secret: { name: ap-edge-8, optional: true, items: [{ key: tls.crt, path: ap-edge-8.pem }, { key: tls.key, path: ap-edge-8.key }] }
              - secret: { name: ap-edge-9, optional: true, items: [{ key: tls.crt, path: ap-edge-9.pem }, { key: tls.key, path: ap-edge-9.key }] }
              - secret: { name: ap-edge-10, optional: true, items: [{ key: tls.crt, path: ap-edge-10.pem }, { key: tls.key, path: ap-edge-10.key }] }
              - secret: { name: ap-edge-11, optional: true, items: [{ key: tls.crt, path: ap-edge-11.pem }, { key: tls.key, path: ap-edge-11.key }] }
              - secret: { name: ap-edge-12, optional: true, items: [{ key: tls.crt, path: ap-edge-12.pem }, { key: tls.key, path: ap-edge-12.key }] }
              - secret: { name: ap-edge-13, optional: true, items: [{ key: tls.crt, path: ap-edge-13.pem }, { key: tls.key, path: ap-edge-13.key }] }
              - secret: { name: ap-edge-14, optional: true, items: [{ key: tls.crt, path: ap-edge-14.pem }, { key: tls.key, path: ap-edge-14.key }] }
              - secret: { name: ap-edge-15, optional: true, items: [{ key: tls.crt, path: ap-edge-15.pem }, { key: tls.key, path: ap-edge-15.key }] }
