apiVersion: apps/v1
kind: Deployment
metadata: { name: dashboard }
spec:
  replicas: 1
  template:
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 64198
        runAsGroup: 64198
        fsGroup: 64198
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: dashboard
          image: quicksilver
          # It only reads, unless --write is added.
          command: [/qs/qs, dashboard, --listen, 0.0.0.0, --port, "8443", --users, /etc/quicksilver/users]
          env:
            - { name: QUICKSILVER_GATEWAY, value: "hub-0.hub:30000,hub-1.hub:30000,hub-2.hub:30000" }
            - { name: QUICKSILVER_CERTIFICATE, value: /etc/quicksilver/dashboard.pem }
          ports:
            - { name: https, containerPort: 8443 }
          readinessProbe:
            tcpSocket: { port: https }
            periodSeconds: 5
          resources:
            requests: { cpu: 50m, memory: 256Mi }
            limits: { memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: secrets, mountPath: /etc/quicksilver, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: tmp, emptyDir: {} }
        - name: secrets
          projected:
            defaultMode: 0440
            sources:
              - configMap: { name: authorities }
              - secret: { name: dashboard-users }
              - secret: { name: dashboard, items: [{ key: tls.crt, path: dashboard.pem }, { key: tls.key, path: dashboard.key }] }
---
apiVersion: v1
kind: Service
metadata: { name: dashboard }
spec:
  ports:
    - { name: https, port: 8443 }
