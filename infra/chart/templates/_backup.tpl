{{/* The StatefulSet that the backup reads: the hub's, or that of the first region with all data. Empty if there is none. */}}
{{- define "quicksilver.backupSet" -}}
{{- $found := "" }}
{{- $sharded := list }}
{{- range include "quicksilver.sets" . | fromYamlArray }}
  {{- /* The owners of a region come before its edges. */}}
  {{- if eq .role "owners" }}{{ $sharded = append $sharded .region }}{{ end }}
  {{- $hasAll := and (not (has .region $sharded)) (or (eq .role "hub") (gt (int .replicas) 0)) }}
  {{- $settings := deepCopy (.node.settings | default dict) }}
  {{- range .node.env }}
    {{- if hasPrefix "quicksilver__" (lower .name) }}{{ $_ := set $settings (substr 13 -1 .name) (.value | default .valueFrom) }}{{ end }}
  {{- end }}
  {{- range $key, $value := $settings }}
    {{- if and (regexMatch "^keyspaces($|:|__)" (lower $key)) $value (ne (toString $value) "*") }}{{ $hasAll = false }}{{ end }}
  {{- end }}
  {{- if and $hasAll (not $found) }}{{ $found = .name }}{{ end }}
{{- end }}
{{- $found }}
{{- end }}

{{/* For the operator, as JSON: BackupSpec in src/Operator/Backup. No two releases of a cluster have a StatefulSet of the same name. */}}
{{- define "quicksilver.backupSpec" -}}
{{- $set := include "quicksilver.backupSet" . }}
{{- /* The Secret usually has credentials, but existing installations know it by this name. */}}
{{- $secret := print (include "quicksilver.prefix" .) "backup-certificate" }}
{{- dict "principal" (print "backup.job." $set) "secret" $secret "set" $set | toJson }}
{{- end }}

{{/* The pod of a job that uses the backup. Takes the root, its command, and its task: backup, verify or restore. */}}
{{- define "quicksilver.backupPod" -}}
{{- $command := index . 1 }}
{{- $task := index . 2 }}
{{- $connects := eq $task "backup" }}
{{- with first . }}
{{- $prefix := include "quicksilver.prefix" . }}
{{- $access := include "quicksilver.backupSpec" . | fromJson }}
{{- $backup := .Values.backup -}}
metadata:
  {{- $labels := dict "app.kubernetes.io/name" "quicksilver-backup" "app.kubernetes.io/instance" .Release.Name }}
  {{- include "quicksilver.podMetadata" (list . (merge $labels ($backup.podLabels | default dict)) dict) | nindent 2 }}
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
    - name: {{ $task }}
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
        # The operator chooses: credentials and the HTTP port, or a certificate while the hub cannot give the right to back up.
        - name: SOURCE_PORT
          valueFrom: { secretKeyRef: { name: {{ $access.secret }}, key: port } }
        - name: QUICKSILVER_CREDENTIALS
          valueFrom: { secretKeyRef: { name: {{ $access.secret }}, key: credentials-path, optional: true } }
        - name: QUICKSILVER_CERTIFICATE
          valueFrom: { secretKeyRef: { name: {{ $access.secret }}, key: certificate-path, optional: true } }
        # This name has the address of every pod, also of one that is not ready.
        - { name: QUICKSILVER_GATEWAY, value: "{{ $access.set }}:$(SOURCE_PORT)" }
        {{- else if eq $task "restore" }}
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
    - { name: secrets, secret: { secretName: {{ $access.secret }}, defaultMode: 288 } }
    {{- end }}
    {{- with $backup.volumeClaim }}
    - { name: backup, persistentVolumeClaim: { claimName: {{ . | quote }} } }
    {{- end }}
{{- end }}
{{- end }}
