# The region "eu". For another one, copy this directory and replace "eu" in its files.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: quicksilver
resources: [services.yaml, statefulset.yaml, certificates.yaml, operator.yaml]
components: [../node]
labels:
  - pairs: { app.kubernetes.io/name: quicksilver, app.kubernetes.io/component: eu }
    includeSelectors: true
patches:
  - target: { kind: Certificate }
    patch: |-
      - { op: add, path: /spec/dnsNames/-, value: "*.eu.quicksilver.svc" }
# The operator is not a node: the services and the disruption budget must not select it.
replacements:
  - source: { kind: Deployment, name: eu-operator, fieldPath: metadata.name }
    targets:
      - select: { kind: Deployment, name: eu-operator }
        fieldPaths:
          - spec.selector.matchLabels.[app.kubernetes.io/component]
          - spec.template.metadata.labels.[app.kubernetes.io/component]
