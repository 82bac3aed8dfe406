# Hub and region on a small cluster for tests, of one machine.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: quicksilver
resources: [../hub, ../eu]
images:
  - { name: quicksilver, newName: localhost/quicksilver, newTag: test }
patches:
  - target: { kind: StatefulSet }
    patch: |-
      - { op: remove, path: /spec/template/spec/topologySpreadConstraints }
      - { op: replace, path: /spec/template/spec/containers/0/resources, value: { requests: { cpu: 100m, memory: 512Mi }, limits: { memory: 1Gi } } }
      - { op: replace, path: /spec/volumeClaimTemplates/0/spec/resources/requests/storage, value: 2Gi }
