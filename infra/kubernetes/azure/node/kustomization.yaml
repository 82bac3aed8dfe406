# What nodes have on Azure: a disk of the kind Premium SSD v2, and the image.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [storage.yaml]
images:
  - { name: quicksilver, newName: registry.example.com/quicksilver, newTag: "0.8.0" }
patches:
  - target: { kind: StatefulSet }
    patch: |-
      - { op: add, path: /spec/volumeClaimTemplates/0/spec/storageClassName, value: premium-ssd-v2 }
