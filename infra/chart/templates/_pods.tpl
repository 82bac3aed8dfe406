{{/* What the specs of all pods have. Takes the root, and values with a nodeSelector and tolerations. */}}
{{- define "quicksilver.pod" -}}
{{- $place := index . 1 }}
{{- with first . -}}
enableServiceLinks: false
{{- $context := .Values.podSecurityContext }}
{{- if .Values.openShift }}{{ $context = omit $context "runAsUser" "runAsGroup" "fsGroup" }}{{ end }}
securityContext: {{- toYaml $context | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . | quote }}
  {{- end }}
{{- end }}
{{- end }}
{{- with $place.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $place.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* What all containers have. Takes the root and the resources. */}}
{{- define "quicksilver.container" -}}
image: {{ include "quicksilver.image" (first .) | quote }}
imagePullPolicy: {{ (first .).Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
resources: {{- toYaml (index . 1) | nindent 2 }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{/* The labels and annotations of a pod. Takes the root, and its own labels and annotations, which win. */}}
{{- define "quicksilver.podMetadata" -}}
{{- $values := (first .).Values -}}
labels: {{- merge (deepCopy (index . 1)) ($values.podLabels | default dict) | toYaml | nindent 2 }}
{{- with merge (deepCopy (index . 2 | default dict)) ($values.podAnnotations | default dict) }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* The affinity of a StatefulSet's pods. Takes the StatefulSet and its selector. With "auto", the operator sets the label. */}}
{{- define "quicksilver.affinity" -}}
{{- $affinity := deepCopy ((first .).node.affinity | default dict) }}
{{- $machines := include "quicksilver.machines" (first .) }}
{{- if ne $machines "shared" }}
  {{- $others := dict "matchLabels" (index . 1) }}
  {{- if eq $machines "auto" }}
    {{- $_ := set $others "matchExpressions" (list (dict "key" "quicksilver-orleans/alone" "operator" "Exists")) }}
  {{- end }}
  {{- $anti := $affinity.podAntiAffinity | default dict }}
  {{- $key := "requiredDuringSchedulingIgnoredDuringExecution" }}
  {{- $_ := set $anti $key (append (get $anti $key | default list) (dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $others)) }}
  {{- $_ := set $affinity "podAntiAffinity" $anti }}
{{- end }}
{{- toYaml $affinity }}
{{- end }}

{{/* Without it, Argo CD would delete the only copies of data when their name is gone from the values. */}}
{{- define "quicksilver.confirmPruning" -}}
argocd.argoproj.io/sync-options: Prune=confirm
{{- end }}
