apiVersion: apps/v1
kind: StatefulSet
metadata: { name: any }
spec:
  # A new hub forms when all members run: one after the other, the first would wait for ever.
  podManagementPolicy: Parallel
  # Names are cached for up to 30 s. Only then do all nodes find a restarted one at its new address.
  minReadySeconds: 30
  template:
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 64198
        runAsGroup: 64198
        fsGroup: 64198
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector: { matchLabels: {} }
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector: { matchLabels: {} }
      containers:
        - name: node
          image: quicksilver
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: Quicksilver__NodeId, value: $(POD_NAME) }
            - { name: Quicksilver__Address, value: $(POD_IP) }
            - { name: Quicksilver__DataDirectory, value: /data/node }
            - { name: Quicksilver__Security__Certificate, value: /etc/quicksilver/$(POD_NAME).pem }
            - { name: Quicksilver__Membership__PostgreSqlFile, value: /etc/quicksilver/postgresql }
            # For qs in this container.
            - { name: QUICKSILVER_GATEWAY, value: "$(POD_IP):30000" }
            - { name: QUICKSILVER_CERTIFICATE, value: /etc/quicksilver/$(POD_NAME).pem }
          ports:
            - { name: gateway, containerPort: 30000 }
            - { name: silo, containerPort: 11111 }
            - { name: http, containerPort: 8080 }
          livenessProbe:
            httpGet: { path: /healthz/live, port: http, scheme: HTTPS }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /healthz/ready, port: http, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 2
          # No limit for processor time: a leader that is stopped for a second loses its term.
          resources:
            requests: { cpu: "1", memory: 4Gi }
            limits: { memory: 4Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secrets, mountPath: /etc/quicksilver, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: tmp, emptyDir: {} }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 64Gi } }
