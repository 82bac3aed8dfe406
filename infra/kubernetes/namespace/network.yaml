# Applications, nodes of other regions and monitoring reach two ports. The others are between nodes.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: quicksilver
  namespace: quicksilver
spec:
  podSelector: { matchLabels: { app.kubernetes.io/name: quicksilver } }
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 30000 }, { port: 8080 }]
    - from: [{ podSelector: { matchLabels: { app.kubernetes.io/name: quicksilver } } }]
