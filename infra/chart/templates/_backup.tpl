{{/* The pod of a backup or a restore. Takes the root, its command, and true if it connects to the hub. */}}
{{- define "quicksilver.backupPod" -}}
{{- $command := index . 1 }}
{{- $connects := index . 2 }}
{{- with first . }}
{{- $prefix := include "quicksilver.prefix" . }}
{{- $backup := .Values.backup -}}
metadata:
  labels:
    app.kubernetes.io/name: quicksilver-backup
    app.kubernetes.io/instance: {{ .Release.Name | quote }}
    {{- with $backup.podLabels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  serviceAccountName: {{ $prefix }}backup
  automountServiceAccountToken: false
  restartPolicy: Never
  {{- $hub := (include "quicksilver.sets" . | fromYamlArray | first).node }}
  {{- include "quicksilver.pod" (list . $hub) | nindent 2 }}
  {{- with ($hub.affinity).nodeAffinity }}
  # A restore may be the first user of a member's volume, and so decides where that is.
  affinity: { nodeAffinity: {{ toJson . }} }
  {{- end }}
  containers:
    - name: {{ $connects | ternary "backup" "restore" }}
      {{- include "quicksilver.container" (list . $backup.resources) | nindent 6 }}
      command: {{ toJson $command }}
      {{- with $backup.secret }}
      envFrom:
        - secretRef: { name: {{ . | quote }} }
      {{- end }}
      env:
        {{- with $backup.url }}
        - { name: BACKUP, value: {{ . | quote }} }
        {{- end }}
        {{- if $connects }}
        - { name: QUICKSILVER_GATEWAY, value: {{ include "quicksilver.hubGateways" . | quote }} }
        - { name: QUICKSILVER_CERTIFICATE, value: /etc/quicksilver/backup.pem }
        {{- else }}
        - { name: RESTORE_FROM, value: {{ .Values.restore.url | default "$(BACKUP)" | quote }} }
        {{- end }}
      volumeMounts:
        - { name: tmp, mountPath: /tmp }
        {{- if $connects }}
        - { name: secrets, mountPath: /etc/quicksilver, readOnly: true }
        {{- end }}
        {{- if $backup.volumeClaim }}
        - { name: backup, mountPath: /backup, readOnly: {{ not $connects }} }
        {{- end }}
  volumes:
    - { name: tmp, emptyDir: {} }
    {{- if $connects }}
    - { name: secrets, secret: { secretName: {{ $prefix }}backup-certificate, defaultMode: 288 } }
    {{- end }}
    {{- with $backup.volumeClaim }}
    - { name: backup, persistentVolumeClaim: { claimName: {{ . | quote }} } }
    {{- end }}
{{- end }}
{{- end }}
