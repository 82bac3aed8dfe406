# Made ahead, so that a new pod restarts no other. statefulset.yaml mounts them.
# The URI is quicksilver://CLUSTER/REGION/NODE, with the cluster that the authority was made for.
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
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-3 }
spec: { secretName: ap-3, uris: ["quicksilver://prod/ap/ap-3"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-4 }
spec: { secretName: ap-4, uris: ["quicksilver://prod/ap/ap-4"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-5 }
spec: { secretName: ap-5, uris: ["quicksilver://prod/ap/ap-5"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-6 }
spec: { secretName: ap-6, uris: ["quicksilver://prod/ap/ap-6"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-7 }
spec: { secretName: ap-7, uris: ["quicksilver://prod/ap/ap-7"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-8 }
spec: { secretName: ap-8, uris: ["quicksilver://prod/ap/ap-8"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-9 }
spec: { secretName: ap-9, uris: ["quicksilver://prod/ap/ap-9"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-10 }
spec: { secretName: ap-10, uris: ["quicksilver://prod/ap/ap-10"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-11 }
spec: { secretName: ap-11, uris: ["quicksilver://prod/ap/ap-11"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-12 }
spec: { secretName: ap-12, uris: ["quicksilver://prod/ap/ap-12"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-13 }
spec: { secretName: ap-13, uris: ["quicksilver://prod/ap/ap-13"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-14 }
spec: { secretName: ap-14, uris: ["quicksilver://prod/ap/ap-14"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-15 }
spec: { secretName: ap-15, uris: ["quicksilver://prod/ap/ap-15"] }
