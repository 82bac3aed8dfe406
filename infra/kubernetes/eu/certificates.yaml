# Made ahead, so that a new pod restarts no other. statefulset.yaml mounts them.
# The URI is quicksilver://CLUSTER/REGION/NODE, with the cluster that the authority was made for.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: eu-0 }
spec:
  secretName: eu-0
  uris: ["quicksilver://prod/eu/eu-0"]
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: eu-1 }
spec:
  secretName: eu-1
  uris: ["quicksilver://prod/eu/eu-1"]
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: eu-2 }
spec: { secretName: eu-2, uris: ["quicksilver://prod/eu/eu-2"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: eu-3 }
spec: { secretName: eu-3, uris: ["quicksilver://prod/eu/eu-3"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: eu-4 }
spec: { secretName: eu-4, uris: ["quicksilver://prod/eu/eu-4"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: eu-5 }
spec: { secretName: eu-5, uris: ["quicksilver://prod/eu/eu-5"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: eu-6 }
spec: { secretName: eu-6, uris: ["quicksilver://prod/eu/eu-6"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: eu-7 }
spec: { secretName: eu-7, uris: ["quicksilver://prod/eu/eu-7"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: eu-8 }
spec: { secretName: eu-8, uris: ["quicksilver://prod/eu/eu-8"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: eu-9 }
spec: { secretName: eu-9, uris: ["quicksilver://prod/eu/eu-9"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: eu-10 }
spec: { secretName: eu-10, uris: ["quicksilver://prod/eu/eu-10"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: eu-11 }
spec: { secretName: eu-11, uris: ["quicksilver://prod/eu/eu-11"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: eu-12 }
spec: { secretName: eu-12, uris: ["quicksilver://prod/eu/eu-12"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: eu-13 }
spec: { secretName: eu-13, uris: ["quicksilver://prod/eu/eu-13"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: eu-14 }
spec: { secretName: eu-14, uris: ["quicksilver://prod/eu/eu-14"] }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: eu-15 }
spec: { secretName: eu-15, uris: ["quicksilver://prod/eu/eu-15"] }
