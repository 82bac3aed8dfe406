# The names of the members, hub-0.hub and so on. They must resolve before a member is ready.
apiVersion: v1
kind: Service
metadata: { name: hub }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  ports:
    - { name: gateway, port: 30000 }
    - { name: http, port: 8080 }
    - { name: raft, port: 32000 }
---
# For applications: members that are ready.
apiVersion: v1
kind: Service
metadata: { name: hub-gateway }
spec:
  clusterIP: None
  ports:
    - { name: gateway, port: 30000 }
    - { name: http, port: 8080 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: hub }
spec:
  # Guards drains and rollout.sh. Also 1 for five members, so that the hub survives a failure during maintenance.
  maxUnavailable: 1
  selector: { matchLabels: {} }
