# Backs the cluster up every hour. The secret "backup" has the place and the credentials for it.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: quicksilver
resources: [account, cronjob.yaml, certificate.yaml]
