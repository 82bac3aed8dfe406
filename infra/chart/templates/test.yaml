{{- $prefix := include "quicksilver.prefix" . }}
{{- $gateways := list }}
{{- range include "quicksilver.sets" . | fromYamlArray }}
  {{- if or .size .replicas }}{{ $gateways = append $gateways (print .front "-gateway:30000") }}{{ end }}
{{- end }}
{{- $gateways = uniq $gateways }}
{{- /* The first gateway takes the write. Without a hub in this release, a region forwards it. */}}
{{- $holder := "admin" }}
{{- if .Values.tls.credentialsSecret }}
  {{- /* A region may not write. */}}
  {{- $gateways = prepend $gateways "" }}
  {{- $holder = print $prefix "operator" }}
{{- else if and $gateways (not .Values.hub.enabled) }}
  {{- $gateways = prepend $gateways (first $gateways) }}
{{- end }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $prefix }}test
  namespace: {{ .Release.Namespace | quote }}
  {{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation" }}
  {{- include "quicksilver.podMetadata" (list . (include "quicksilver.labels" . | fromYaml) $hook) | nindent 2 }}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  {{- include "quicksilver.pod" (list . .Values.operator) | nindent 2 }}
  containers:
    - name: test
      {{- include "quicksilver.container" (list . .Values.operator.resources) | nindent 6 }}
      command: {{ concat (list "/qs/quicksilver-operator" "test" (printf "/etc/quicksilver/%s.pem" $holder)) $gateways | toJson }}
      volumeMounts:
        - { name: secrets, mountPath: /etc/quicksilver, readOnly: true }
        - { name: tmp, mountPath: /tmp }
  volumes:
    - { name: tmp, emptyDir: {} }
    - { name: secrets, secret: { secretName: {{ eq $holder "admin" | ternary $prefix "" }}{{ $holder }}-certificate, defaultMode: 288 } }
