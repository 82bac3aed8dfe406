# Removes the objects of cert-manager. You create the secrets, with certificates that qs has made.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: { group: cert-manager.io }
    patch: "{ $patch: delete, kind: any, metadata: { name: any } }"
