# The identity of the jobs that back up and restore. An annotation ties it to an identity of the cloud.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: quicksilver
resources: [account.yaml]
