# For restore.sh: makes the disk of hub-0 from the backup that the secret "backup" names.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: quicksilver
resources: [../backup/account, job.yaml, claim.yaml]
