apiVersion: v1
kind: Service
metadata: { name: ap-edge }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  ports:
    - { name: gateway, port: 30000 }
    - { name: http, port: 8080 }
---
# For applications: nodes that are ready.
apiVersion: v1
kind: Service
metadata: { name: ap-edge-gateway }
spec:
  clusterIP: None
  ports:
    - { name: gateway, port: 30000 }
    - { name: http, port: 8080 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: ap-edge }
spec:
  maxUnavailable: 1
  selector: { matchLabels: {} }
