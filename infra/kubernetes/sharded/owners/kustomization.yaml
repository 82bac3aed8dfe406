# The owners of the sharded region "ap". They become owners by: qs region shard set ap --owners ap-0,ap-1,ap-2
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: quicksilver
resources: [services.yaml, statefulset.yaml, certificates.yaml]
components: [../../node]
labels:
  - pairs: { app.kubernetes.io/name: quicksilver, app.kubernetes.io/component: ap }
    includeSelectors: true
