# The StatefulSet takes a disk with this name as that of hub-0.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: data-hub-0 }
spec:
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 64Gi } }
---
apiVersion: batch/v1
kind: Job
metadata: { name: restore }
spec:
  # Each attempt resumes the one before.
  backoffLimit: 3
  activeDeadlineSeconds: 21600
  template:
    metadata:
      labels: { azure.workload.identity/use: "true" }
    spec:
      serviceAccountName: backup
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 64198
        runAsGroup: 64198
        fsGroup: 64198
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: restore
          image: quicksilver
          # For an earlier state, add --at and a revision or time.
          # For a drill or for staging, add --copy: without it this hub replaces the one that was backed up.
          command: [/qs/qs, restore, $(BACKUP), /data/node]
          envFrom:
            - secretRef: { name: backup }
          resources:
            requests: { cpu: 100m, memory: 512Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: tmp, emptyDir: {} }
        - name: data
          persistentVolumeClaim: { claimName: data-hub-0 }
