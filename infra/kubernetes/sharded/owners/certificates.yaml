# One for each pod, mounted by statefulset.yaml. The URI is quicksilver://CLUSTER/REGION/NODE, with the cluster that the authority was made for.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-0 }
spec:
  secretName: ap-0
  uris: ["quicksilver://prod/ap/ap-0"]
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-1 }
spec:
  secretName: ap-1
  uris: ["quicksilver://prod/ap/ap-1"]
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-2 }
spec:
  secretName: ap-2
  uris: ["quicksilver://prod/ap/ap-2"]
