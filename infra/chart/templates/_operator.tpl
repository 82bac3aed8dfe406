{{/* What the operator maintains: src/Operator/Spec.cs. */}}
{{- define "quicksilver.operatorSpec" -}}
{{- $prefix := include "quicksilver.prefix" . }}
{{- $tls := .Values.tls -}}
name: {{ $prefix }}operator
revision: {{ include "quicksilver.revision" . | quote }}
{{- with include "quicksilver.issuerRegions" . | fromYamlArray }}
issuer: k8s-{{ and $.Values.hub.enabled (eq ($.Values.hub.name | default "hub") "hub") | ternary "hub" (first .) }}
issuerRegions: {{ toJson . }}
issuerKeysUrl: {{ $.Values.workloadIdentityKeysUrl | default nil | toJson }}
{{- end }}
sets:
  {{- range include "quicksilver.sets" . | fromYamlArray }}
  - name: {{ .name | quote }}
    region: {{ .region | quote }}
    role: {{ .role }}
    size: {{ .size | default 0 | int }}
    machines: {{ include "quicksilver.machines" . }}
    {{- if eq .role "hub" }}
    spread: {{ include "quicksilver.spread" $ | fromYaml | toJson }}
    {{- end }}
    {{- with .node.growTo }}
    growTo: {{ . | quote }}
    {{- end }}
    {{- with .shards }}
    shards: {{ toJson . }}
    {{- end }}
    hosts:
      # For port-forward, and for monitoring as its server name.
      - localhost
      - 127.0.0.1
      - quicksilver
      {{- range list (print .front "-gateway") (print .front "-http") (print "*." .name) }}
      {{- include "quicksilver.hostsOf" (list $ .) | indent 6 }}
      {{- end }}
      {{- range $tls.hosts }}
      - {{ . | quote }}
      {{- end }}
  {{- end }}
tls:
  authoritySecret: {{ include "quicksilver.authoritySecret" . | quote }}
  generate: {{ not (or $tls.authoritySecret $tls.certManager) }}
  credentialsSecret: {{ $tls.credentialsSecret | default nil | toJson }}
  hubSigns: {{ $tls.hubSigns | default false }}
  authoritiesConfigMap: {{ $prefix }}authorities
  cluster: {{ $tls.cluster | default nil | toJson }}
  defaultCluster: {{ .Release.Name | quote }}
  days: {{ $tls.days | int }}
  alsoTrust: {{ $tls.alsoTrust | toJson }}
  {{- if not $tls.credentialsSecret }}
  applications:
    {{- $applications := prepend ($tls.applications | default list) "admin" }}
    {{- if and .Values.podMonitor.enabled (not .Values.podMonitor.tokenSecret) }}{{ $applications = append $applications "prometheus" }}{{ end }}
    {{- range uniq $applications }}
    - { name: {{ . | quote }}, secret: {{ $prefix }}{{ . }}-certificate, hosts: [], rights: [{{ if eq . "prometheus" }}operate{{ end }}] }
    {{- end }}
    {{- if .Values.dashboard.enabled }}
    - name: dashboard
      secret: {{ $prefix }}dashboard-certificate
      rights: {{ include "quicksilver.dashboardRights" . }}
      hosts:
        - localhost
        - 127.0.0.1
        {{- include "quicksilver.hostsOf" (list . (print $prefix "dashboard")) | indent 8 }}
        {{- range .Values.dashboard.hosts }}
        - {{ . | quote }}
        {{- end }}
    {{- end }}
  {{- end }}
{{- if and .Values.dashboard.enabled (not .Values.dashboard.usersSecret) }}
dashboardUsers: {{ $prefix }}dashboard-users
{{- end }}
{{- if .Values.backup.enabled }}
backup: {{ include "quicksilver.backupSpec" . }}
{{- end }}
{{- if not .Values.hub.enabled }}
upstreams: {{ (include "quicksilver.sets" . | fromYamlArray | first).upstreams | splitList "," | toJson }}
{{- else }}
restorePod: {{- include "quicksilver.backupPod" (list . list "restore") | nindent 2 }}
{{- with .Values.restore }}
{{- if .name }}
{{- $options := .copy | ternary (list "--copy") list }}
{{- if .acceptLoss }}{{ $options = append $options "--accept-loss" }}{{ end }}
{{- if .at }}{{ $options = concat $options (list "--at" (include "quicksilver.text" .at)) }}{{ end }}
restore: { name: {{ include "quicksilver.text" .name | quote }}, options: {{ toJson $options }} }
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* What the options of the dashboard let its users do, as a list in JSON. */}}
{{- define "quicksilver.dashboardRights" -}}
{{- $options := .Values.dashboard.options | default list }}
{{- $rights := list "read *" "operate" "audit" }}
{{- if or (has "--write" $options) (has "--write-guards" $options) (has "--write-access" $options) }}
  {{- $rights = concat $rights (list "write *" "manage *" "maintain" "write quicksilver.rollouts") }}
{{- end }}
{{- if has "--write-guards" $options }}{{ $rights = concat $rights (list "write quicksilver.guards" "manage quicksilver.guards") }}{{ end }}
{{- if has "--write-access" $options }}{{ $rights = append $rights "access" }}{{ end }}
{{- toJson $rights }}
{{- end }}
