apiVersion: apps/v1
kind: StatefulSet
metadata: { name: ap }
spec:
  serviceName: ap
  # Up to 16. Each one has a certificate: in certificates.yaml, and below.
  replicas: 3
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
      volumes:
        - name: secrets
          projected:
            defaultMode: 0440
            sources:
              - configMap: { name: authorities }
              - secret: { name: membership, optional: true }
              - secret: { name: ap-0, items: [{ key: tls.crt, path: ap-0.pem }, { key: tls.key, path: ap-0.key }] }
              - secret: { name: ap-1, items: [{ key: tls.crt, path: ap-1.pem }, { key: tls.key, path: ap-1.key }] }
              - secret: { name: ap-2, items: [{ key: tls.crt, path: ap-2.pem }, { key: tls.key, path: ap-2.key }] }
              - secret: { name: ap-3, optional: true, items: [{ key: tls.crt, path: ap-3.pem }, { key: tls.key, path: ap-3.key }] }
              - secret: { name: ap-4, optional: true, items: [{ key: tls.crt, path: ap-4.pem }, { key: tls.key, path: ap-4.key }] }
              - secret: { name: ap-5, optional: true, items: [{ key: tls.crt, path: ap-5.pem }, { key: tls.key, path: ap-5.key }] }
              - secret: { name: ap-6, optional: true, items: [{ key: tls.crt, path: ap-6.pem }, { key: tls.key, path: ap-6.key }] }
              - secret: { name: ap-7, optional: true, items: [{ key: tls.crt, path: ap-7.pem }, { key: tls.key, path: ap-7.key }] }
              - secret: { name: ap-8, optional: true, items: [{ key: tls.crt, path: ap-8.pem }, { key: tls.key, path: ap-8.key }] }
              - secret: { name: ap-9, optional: true, items: [{ key: tls.crt, path: ap-9.pem }, { key: tls.key, path: ap-9.key }] }
              - secret: { name: ap-10, optional: true, items: [{ key: tls.crt, path: ap-10.pem }, { key: tls.key, path: ap-10.key }] }
              - secret: { name: ap-11, optional: true, items: [{ key: tls.crt, path: ap-11.pem }, { key: tls.key, path: ap-11.key }] }
              - secret: { name: ap-12, optional: true, items: [{ key: tls.crt, path: ap-12.pem }, { key: tls.key, path: ap-12.key }] }
              - secret: { name: ap-13, optional: true, items: [{ key: tls.crt, path: ap-13.pem }, { key: tls.key, path: ap-13.key }] }
              - secret: { name: ap-14, optional: true, items: [{ key: tls.crt, path: ap-14.pem }, { key: tls.key, path: ap-14.key }] }
              - secret: { name: ap-15, optional: true, items: [{ key: tls.crt, path: ap-15.pem }, { key: tls.key, path: ap-15.key }] }
