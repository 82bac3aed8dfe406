apiVersion: apps/v1
kind: StatefulSet
metadata: { name: eu }
spec:
  serviceName: eu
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
            - { name: Quicksilver__Region, value: eu }
            - { name: Quicksilver__Upstreams, value: "hub-0.hub:30000,hub-1.hub:30000,hub-2.hub:30000" }
      volumes:
        - name: secrets
          projected:
            defaultMode: 0440
            sources:
              - configMap: { name: authorities }
              - secret: { name: membership, optional: true }
              - secret: { name: eu-0, items: [{ key: tls.crt, path: eu-0.pem }, { key: tls.key, path: eu-0.key }] }
              - secret: { name: eu-1, items: [{ key: tls.crt, path: eu-1.pem }, { key: tls.key, path: eu-1.key }] }
              - secret: { name: eu-2, optional: true, items: [{ key: tls.crt, path: eu-2.pem }, { key: tls.key, path: eu-2.key }] }
              - secret: { name: eu-3, optional: true, items: [{ key: tls.crt, path: eu-3.pem }, { key: tls.key, path: eu-3.key }] }
              - secret: { name: eu-4, optional: true, items: [{ key: tls.crt, path: eu-4.pem }, { key: tls.key, path: eu-4.key }] }
              - secret: { name: eu-5, optional: true, items: [{ key: tls.crt, path: eu-5.pem }, { key: tls.key, path: eu-5.key }] }
              - secret: { name: eu-6, optional: true, items: [{ key: tls.crt, path: eu-6.pem }, { key: tls.key, path: eu-6.key }] }
              - secret: { name: eu-7, optional: true, items: [{ key: tls.crt, path: eu-7.pem }, { key: tls.key, path: eu-7.key }] }
              - secret: { name: eu-8, optional: true, items: [{ key: tls.crt, path: eu-8.pem }, { key: tls.key, path: eu-8.key }] }
              - secret: { name: eu-9, optional: true, items: [{ key: tls.crt, path: eu-9.pem }, { key: tls.key, path: eu-9.key }] }
              - secret: { name: eu-10, optional: true, items: [{ key: tls.crt, path: eu-10.pem }, { key: tls.key, path: eu-10.key }] }
              - secret: { name: eu-11, optional: true, items: [{ key: tls.crt, path: eu-11.pem }, { key: tls.key, path: eu-11.key }] }
              - secret: { name: eu-12, optional: true, items: [{ key: tls.crt, path: eu-12.pem }, { key: tls.key, path: eu-12.key }] }
              - secret: { name: eu-13, optional: true, items: [{ key: tls.crt, path: eu-13.pem }, { key: tls.key, path: eu-13.key }] }
              - secret: { name: eu-14, optional: true, items: [{ key: tls.crt, path: eu-14.pem }, { key: tls.key, path: eu-14.key }] }
              - secret: { name: eu-15, optional: true, items: [{ key: tls.crt, path: eu-15.pem }, { key: tls.key, path: eu-15.key }] }
