{{- define "quicksilver.prefix" -}}
{{- if kindIs "string" .Values.namePrefix }}{{ .Values.namePrefix }}{{ else }}{{ .Release.Name }}-{{ end -}}
{{- end }}

{{- define "quicksilver.image" -}}
{{- $tag := include "quicksilver.text" (.Values.image.tag | default .Chart.AppVersion) -}}
{{ .Values.image.repository }}{{ hasPrefix "sha256:" $tag | ternary "@" ":" }}{{ $tag }}
{{- end }}

{{/* Helm reads the numbers of a file as floats, and would print a large one with an exponent. */}}
{{- define "quicksilver.text" -}}
{{- if and (kindIs "float64" .) (eq (floor .) .) }}{{ int64 . }}{{ else }}{{ . }}{{ end -}}
{{- end }}

{{/* The bytes of a quantity such as 4Gi, as a float. */}}
{{- define "quicksilver.bytes" -}}
{{- $text := include "quicksilver.text" . }}
{{- $units := dict "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- mulf (regexFind "^[0-9.]+" $text) (dig (regexFind "[A-Za-z]*$" $text) 1 $units) }}
{{- end }}

{{- define "quicksilver.labels" -}}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/part-of: quicksilver
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* The pods of all nodes. */}}
{{- define "quicksilver.nodeLabels" -}}
app.kubernetes.io/name: quicksilver
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "quicksilver.authoritySecret" -}}
{{- $prefix := include "quicksilver.prefix" . -}}
{{ .Values.tls.authoritySecret | default (print $prefix (empty .Values.tls.certManager | ternary "authority" "issued-authority")) }}
{{- end }}

{{/* The StatefulSet of this release's hub members. */}}
{{- define "quicksilver.hub" -}}
{{ include "quicksilver.prefix" . }}{{ .Values.hub.name | default "hub" }}
{{- end }}

{{/* The addresses of a spread hub by member, without empty ones: null takes a member out of values that are reused. */}}
{{- define "quicksilver.spread" -}}
{{- $spread := dict }}
{{- range $name, $address := .Values.hub.spread }}{{ if $address }}{{ $_ := set $spread $name $address }}{{ end }}{{ end }}
{{- toYaml $spread }}
{{- end }}

{{/* The StatefulSet of a pod. */}}
{{- define "quicksilver.setOf" -}}
{{ regexReplaceAll "-[0-9]+$" . "" }}
{{- end }}

{{/* The setting Hub:Members. A member is POD.STATEFULSET in all clusters, so it keeps its identity when the hub is spread. */}}
{{- define "quicksilver.hubMembers" -}}
{{- $names := include "quicksilver.spread" . | fromYaml | keys }}
{{- range until (int .Values.hub.members) }}{{ $names = append $names (printf "%s-%d" (include "quicksilver.hub" $) .) }}{{ end }}
{{- range $i, $name := uniq $names | sortAlpha }}{{ if $i }},{{ end }}{{ . }}={{ . }}.{{ include "quicksilver.setOf" . }}:32000{{ end -}}
{{- end }}

{{/* The gateways of the hub members, separated by commas; those of this release first. */}}
{{- define "quicksilver.hubGateways" -}}
{{- $hub := .Values.hub.enabled | ternary (include "quicksilver.hub" .) "" }}
{{- $gateways := list }}
{{- if $hub }}
  {{- range until (int .Values.hub.members) }}{{ $gateways = append $gateways (printf "%s-%d.%s:30000" $hub . $hub) }}{{ end }}
{{- end }}
{{- range $name, $address := include "quicksilver.spread" . | fromYaml }}
  {{- if ne (include "quicksilver.setOf" $name) $hub }}
    {{- $gateways = append $gateways (printf (contains ":" $address | ternary "[%s]:30000" "%s:30000") $address) }}
  {{- end }}
{{- end }}
{{- join "," $gateways }}
{{- end }}

{{/* Where tools connect: at the hub, or at the first region if the hub is in another cluster. */}}
{{- define "quicksilver.toolGateways" -}}
{{- if .Values.hub.enabled -}}
{{ include "quicksilver.hubGateways" . }}
{{- else -}}
{{ include "quicksilver.prefix" . }}{{ (include "quicksilver.sets" . | fromYamlArray | first).region }}-gateway:30000
{{- end -}}
{{- end }}

{{/* The names by which HTTP clients reach a Service. Takes the root and its name. */}}
{{- define "quicksilver.hostsOf" -}}
{{- $name := index . 1 }}
{{- with first . }}
- {{ $name | quote }}
- "{{ $name }}.{{ .Release.Namespace }}"
- "{{ $name }}.{{ .Release.Namespace }}.svc"
- "{{ $name }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}"
{{- end }}
{{- end }}

{{/* The regions by name, without empty keys. Helm drops "local" if nothing is below it, but only `enabled: false` may remove it. */}}
{{- define "quicksilver.regions" -}}
{{- $regions := dict "local" dict }}
{{- range $name, $region := .Values.regions }}
  {{- $kept := dict }}
  {{- range $key, $value := $region }}{{ if not (kindIs "invalid" $value) }}{{ $_ := set $kept $key $value }}{{ end }}{{ end }}
  {{- $_ := set $regions $name $kept }}
{{- end }}
{{- toYaml $regions }}
{{- end }}

{{/* The StatefulSets, as a list. Each has its values of `nodes` as "node", and the start of its region's Services as "front". */}}
{{- define "quicksilver.sets" -}}
{{- $prefix := include "quicksilver.prefix" . }}
{{- $sets := list }}
{{- if .Values.hub.enabled }}
  {{- $node := mergeOverwrite (deepCopy .Values.nodes) (omit .Values.hub "enabled" "name" "members" "spread" "external") }}
  {{- $hub := include "quicksilver.hub" . }}
  {{- $sets = append $sets (dict "name" $hub "front" $hub "region" "hub" "role" "hub" "size" .Values.hub.members "node" $node) }}
{{- end }}
{{- range $name, $region := include "quicksilver.regions" . | fromYaml }}
  {{- if dig "enabled" true $region }}
    {{- $own := omit $region "enabled" "replicas" "owners" "edges" "edge" "shards" "upstreams" }}
    {{- $node := mergeOverwrite (deepCopy $.Values.nodes) $own }}
    {{- $upstreams := $region.upstreams | default list | join "," | default (include "quicksilver.hubGateways" $) }}
    {{- $set := dict "name" (print $prefix $name) "region" $name "role" "replicas" "upstreams" $upstreams "node" $node }}
    {{- $_ := set $set "spreadsUpstreams" (and (empty $region.upstreams) (empty $.Values.hub.spread)) }}
    {{- $_ := set $set "front" $set.name }}
    {{- if hasKey $region "owners" }}
      {{- $shards := mergeOverwrite (dict "copies" 2 "count" 32 "keyspaces" list) ($region.shards | default dict) }}
      {{- $owners := dict "name" (print $prefix $name "-owner") "role" "owners" "size" $region.owners "shards" $shards }}
      {{- $sets = append $sets (mergeOverwrite (deepCopy $set) $owners) }}
      {{- $_ := set $set "node" (mergeOverwrite (deepCopy $node) ($region.edge | default dict)) }}
      {{- $_ := set $set "replicas" (dig "edges" 0 $region) }}
    {{- else }}
      {{- $_ := set $set "replicas" (dig "replicas" 2 $region) }}
    {{- end }}
    {{- $sets = append $sets $set }}
  {{- end }}
{{- end }}
{{- toYaml $sets }}
{{- end }}

{{/* Whether the pods of a StatefulSet may share a machine: shared, auto or separate. */}}
{{- define "quicksilver.machines" -}}
{{- $value := eq .role "replicas" | ternary "false" (dig "separateMachines" "auto" .node | toString) }}
{{- get (dict "false" "shared" "auto" "auto" "true" "separate") $value }}
{{- end }}

{{/*
The regions that accept the tokens of this cluster's pods, as a list. A node fetches the keys from its own cluster, so a hub that is
or was in another cluster too would take the pods of one for those of the other.
*/}}
{{- define "quicksilver.issuerRegions" -}}
{{- $regions := list }}
{{- if .Values.workloadIdentity }}
  {{- range include "quicksilver.sets" . | fromYamlArray }}{{ $regions = append $regions .region }}{{ end }}
{{- end }}
{{- if or (include "quicksilver.spread" . | fromYaml) (ne (.Values.hub.name | default "hub") "hub") }}
  {{- $regions = without $regions "hub" }}
{{- end }}
{{- uniq $regions | toYaml }}
{{- end }}

{{/* Changes with every value but the number of replicas and edges, which anyone may scale. */}}
{{- define "quicksilver.revision" -}}
{{- $sets := list }}
{{- range include "quicksilver.sets" . | fromYamlArray }}{{ $sets = append $sets (omit . "replicas") }}{{ end }}
{{- list .Chart.Version $sets (omit .Values "regions") | toJson | sha256sum | trunc 16 }}
{{- end }}
