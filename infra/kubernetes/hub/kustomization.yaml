# The hub: three members, each in its own zone.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: quicksilver
resources: [services.yaml, statefulset.yaml, certificates.yaml]
components: [../node]
labels:
  - pairs: { app.kubernetes.io/name: quicksilver, app.kubernetes.io/component: hub }
    includeSelectors: true
patches:
  - target: { kind: Certificate }
    patch: |-
      - { op: add, path: /spec/dnsNames/-, value: "*.hub.quicksilver.svc" }
