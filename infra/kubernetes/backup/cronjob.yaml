apiVersion: batch/v1
kind: CronJob
metadata: { name: backup }
spec:
  schedule: "17 * * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      # No other job starts while one runs. It must be enough for a full backup.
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
            - name: backup
              image: quicksilver
              command: [/qs/qs, backup, $(BACKUP), --full-every, 7d, --keep, 30d, --follow-restore]
              envFrom:
                - secretRef: { name: backup }
              env:
                - { name: QUICKSILVER_GATEWAY, value: "hub-0.hub:30000,hub-1.hub:30000,hub-2.hub:30000" }
                - { name: QUICKSILVER_CERTIFICATE, value: /etc/quicksilver/backup.pem }
              resources:
                requests: { cpu: 100m, memory: 512Mi }
                limits: { memory: 512Mi }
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
                  - secret: { name: backup-certificate, items: [{ key: tls.crt, path: backup.pem }, { key: tls.key, path: backup.key }] }
