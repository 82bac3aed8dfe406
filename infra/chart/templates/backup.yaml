{{- if .Values.hub.enabled }}
{{- $name := print (include "quicksilver.prefix" .) "backup" }}
# Of the backup and of a restore.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quicksilver.labels" . | nindent 4 }}
  {{- with .Values.backup.serviceAccountAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- with .Values.backup }}
{{- if .enabled }}
{{- /* With its small share of CPU on a busy machine, the default timeout would fail every attempt. */}}
{{- $command := list "/qs/qs" "backup" "$(BACKUP)" "--full-every" .fullEvery "--keep" .keep "--follow-restore" "--timeout" "2m" }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "quicksilver.labels" $ | nindent 4 }}
spec:
  schedule: {{ .schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      # No other job starts while one runs. It must be enough for a full backup.
      activeDeadlineSeconds: 21600
      template: {{- include "quicksilver.backupPod" (list $ $command true) | nindent 8 }}
{{- end }}
{{- end }}
{{- end }}
