# Made ahead, so that a new pod restarts no other. statefulset.yaml mounts them.
# The URI is quicksilver://CLUSTER/REGION/NODE, with the cluster that the authority was made for.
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
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-edge-2 }
spec: { secretName: ap-edge-2, uris: ["quicksilver://prod/ap/ap-edge-2"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-edge-3 }
spec: { secretName: ap-edge-3, uris: ["quicksilver://prod/ap/ap-edge-3"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-edge-4 }
spec: { secretName: ap-edge-4, uris: ["quicksilver://prod/ap/ap-edge-4"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-edge-5 }
spec: { secretName: ap-edge-5, uris: ["quicksilver://prod/ap/ap-edge-5"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-edge-6 }
spec: { secretName: ap-edge-6, uris: ["quicksilver://prod/ap/ap-edge-6"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-edge-7 }
spec: { secretName: ap-edge-7, uris: ["quicksilver://prod/ap/ap-edge-7"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-edge-8 }
spec: { secretName: ap-edge-8, uris: ["quicksilver://prod/ap/ap-edge-8"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-edge-9 }
spec: { secretName: ap-edge-9, uris: ["quicksilver://prod/ap/ap-edge-9"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-edge-10 }
spec: { secretName: ap-edge-10, uris: ["quicksilver://prod/ap/ap-edge-10"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-edge-11 }
spec: { secretName: ap-edge-11, uris: ["quicksilver://prod/ap/ap-edge-11"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-edge-12 }
spec: { secretName: ap-edge-12, uris: ["quicksilver://prod/ap/ap-edge-12"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-edge-13 }
spec: { secretName: ap-edge-13, uris: ["quicksilver://prod/ap/ap-edge-13"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-edge-14 }
spec: { secretName: ap-edge-14, uris: ["quicksilver://prod/ap/ap-edge-14"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: ap-edge-15 }
spec: { secretName: ap-edge-15, uris: ["quicksilver://prod/ap/ap-edge-15"] }
