# Only for overlays that patch it. It is never applied or deleted, because it has the name of the live volume of hub-0.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-hub-0
  annotations: { config.kubernetes.io/local-config: "true" }
spec:
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 64Gi } }
