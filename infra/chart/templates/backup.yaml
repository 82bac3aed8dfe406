{{- if or .Values.hub.enabled .Values.backup.enabled }}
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
{{- if not (include "quicksilver.backupSet" $) }}
  {{- $remedy := "Add a region that has replicas, no owners and no setting Keyspaces, or enable the backup in another release." }}
  {{- fail (print "backup.enabled needs the hub, or a region that is neither sharded nor partial. " $remedy) }}
{{- end }}
{{- $deadline := kindIs "invalid" .deadline | ternary "3d" .deadline | include "quicksilver.text" }}
{{- if not (regexMatch "^[1-9][0-9]{0,6}[smhd]?$" $deadline) }}
  {{- fail (printf "backup.deadline is '%s'. Write a number of seconds, or a number with one unit, such as 90m, 12h or 2d." $deadline) }}
{{- end }}
{{- $unit := dig (regexFind "[mhd]" $deadline) 1 (dict "m" 60 "h" 3600 "d" 86400) }}
{{- $seconds := mul (regexFind "[0-9]+" $deadline | atoi) $unit }}
{{- /* With its small share of CPU on a busy machine, the default timeout would fail every attempt. */}}
{{- $command := list "/qs/qs" "backup" "$(BACKUP)" "--full-every" .fullEvery "--keep" .keep "--follow-restore" "--timeout" "2m" }}
{{- $command = append $command "--newest" }}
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
      activeDeadlineSeconds: {{ $seconds }}
      template: {{- include "quicksilver.backupPod" (list $ $command "backup") | nindent 8 }}
{{- with .verifySchedule }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-verify
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "quicksilver.labels" $ | nindent 4 }}
spec:
  schedule: {{ . | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # An attempt can fail because the backup job deletes expired files at the same time.
      backoffLimit: 1
      activeDeadlineSeconds: {{ $seconds }}
      template: {{- include "quicksilver.backupPod" (list $ (list "/qs/qs" "backup" "verify" "$(BACKUP)") "verify") | nindent 8 }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
