# The owners of the sharded region "ap". They become owners by: qs region shard set ap --owners ap-0,ap-1,ap-2
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: quicksilver
resources: [services.yaml, statefulset.yaml, certificates.yaml, operator.yaml]
components: [../../node]
labels:
  - pairs: { app.kubernetes.io/name: quicksilver, app.kubernetes.io/component: ap }
    includeSelectors: true
patches:
  - target: { kind: Certificate }
    patch: |-
      - { op: add, path: /spec/dnsNames/-, value: "*.ap.quicksilver.svc" }
# The operator is not a node: the services and the disruption budget must not select it.
replacements:
  - source: { kind: Deployment, name: ap-operator, fieldPath: metadata.name }
    targets:
      - select: { kind: Deployment, name: ap-operator }
        fieldPaths:
          - spec.selector.matchLabels.[app.kubernetes.io/component]
          - spec.template.metadata.labels.[app.kubernetes.io/component]
