# The edges of the sharded region "ap". Apply them after the region is sharded: before that, a node stores every value.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: quicksilver
resources: [services.yaml, statefulset.yaml, certificates.yaml, operator.yaml]
components: [../../node]
labels:
  - pairs: { app.kubernetes.io/name: quicksilver, app.kubernetes.io/component: ap-edge }
    includeSelectors: true
patches:
  - target: { kind: StatefulSet }
    patch: |-
      - { op: replace, path: /spec/volumeClaimTemplates/0/spec/resources/requests/storage, value: 16Gi }
  - target: { kind: Certificate }
    patch: |-
      - { op: add, path: /spec/dnsNames/-, value: "*.ap-edge.quicksilver.svc" }
# The operator is not a node: the services and the disruption budget must not select it.
replacements:
  - source: { kind: Deployment, name: ap-edge-operator, fieldPath: metadata.name }
    targets:
      - select: { kind: Deployment, name: ap-edge-operator }
        fieldPaths:
          - spec.selector.matchLabels.[app.kubernetes.io/component]
          - spec.template.metadata.labels.[app.kubernetes.io/component]
