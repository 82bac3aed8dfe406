apiVersion: apps/v1
kind: StatefulSet
metadata: { name: hub }
spec:
  serviceName: hub
  replicas: 3
  # rollout.sh replaces the pods: a rolling update of Kubernetes stops a member even if another one is down.
  # The null removes the default from an existing StatefulSet, which would otherwise reject OnDelete.
  updateStrategy: { type: OnDelete, rollingUpdate: null }
  template:
    spec:
      containers:
        - name: node
          env:
            - { name: Quicksilver__Role, value: hub }
            - { name: Quicksilver__Hub__Members, value: "hub-0=hub-0.hub:32000,hub-1=hub-1.hub:32000,hub-2=hub-2.hub:32000" }
          ports:
            - { name: raft, containerPort: 32000 }
      volumes:
        - name: secrets
          projected:
            defaultMode: 0440
            sources:
              - configMap: { name: authorities }
              - secret: { name: membership, optional: true }
              - secret: { name: hub-0, items: [{ key: tls.crt, path: hub-0.pem }, { key: tls.key, path: hub-0.key }] }
              - secret: { name: hub-1, items: [{ key: tls.crt, path: hub-1.pem }, { key: tls.key, path: hub-1.key }] }
              - secret: { name: hub-2, items: [{ key: tls.crt, path: hub-2.pem }, { key: tls.key, path: hub-2.key }] }
