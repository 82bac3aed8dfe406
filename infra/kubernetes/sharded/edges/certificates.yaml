# One for each pod, mounted by statefulset.yaml. The URI is quicksilver://CLUSTER/REGION/NODE, with the cluster that the authority was made for.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-edge-0 }
spec:
  secretName: ap-edge-0
  uris: ["quicksilver://prod/ap/ap-edge-0"]
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-edge-1 }
spec:
  secretName: ap-edge-1
  uris: ["quicksilver://prod/ap/ap-edge-1"]
