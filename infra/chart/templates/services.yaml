{{- $prefix := include "quicksilver.prefix" . }}
{{- range include "quicksilver.sets" . | fromYamlArray }}
{{- if ne .role "owners" }}
{{- $selector := merge (dict "app.kubernetes.io/component" .region) (include "quicksilver.nodeLabels" $ | fromYaml) }}
---
# For the .NET client and qs, which choose among the ready nodes themselves.
apiVersion: v1
kind: Service
metadata:
  name: {{ .name }}-gateway
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "quicksilver.labels" $ | nindent 4 }}
spec:
  clusterIP: None
  selector: {{- toYaml $selector | nindent 4 }}
  ports:
    - { name: gateway, port: 30000, appProtocol: tcp }
    - { name: http, port: 8080, appProtocol: https }
---
# For HTTP and gRPC: one address that stays.
apiVersion: v1
kind: Service
metadata:
  name: {{ .name }}-http
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "quicksilver.labels" $ | nindent 4 }}
spec:
  selector: {{- toYaml $selector | nindent 4 }}
  ports:
    - { name: https, port: 8080, appProtocol: https }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .name | quote }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "quicksilver.labels" $ | nindent 4 }}
spec:
  # Also for five members, so that the hub survives a failure during maintenance.
  maxUnavailable: 1
  selector:
    matchLabels: {{- toYaml $selector | nindent 6 }}
{{- end }}
{{- end }}

{{- $external := .Values.hub.external }}
{{- $spread := .Values.hub.enabled | ternary (include "quicksilver.spread" . | fromYaml) dict }}
{{- $ofHub := dict "app.kubernetes.io/name" "quicksilver" "app.kubernetes.io/component" "hub" "quicksilver-orleans/role" "hub" }}
{{- if and .Values.hub.enabled (or $external.domain $spread) }}
{{- range $i := until (int .Values.hub.members) }}
{{- $own := dict }}
{{- if lt $i (len ($external.memberAnnotations | default list)) }}{{ $own = index $external.memberAnnotations $i }}{{ end }}
{{- $name := printf "%s-%d" (include "quicksilver.hub" $) $i }}
{{- $labels := include "quicksilver.labels" $ | fromYaml }}
{{- $annotations := merge (deepCopy $own) ($external.annotations | default dict) }}
{{- if $spread }}
  {{- /* A member that leaves needs its address until it has lost its vote. So the operator deletes the Service. */}}
  {{- $labels = merge $labels $ofHub }}
  {{- $annotations = merge $annotations (dict "helm.sh/resource-policy" "keep" "argocd.argoproj.io/sync-options" "Prune=false") }}
{{- end }}
---
# Also for a member that is not ready: nodes and clients ask it whether it is, and qs what it lacks.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- toYaml $labels | nindent 4 }}
  annotations: {{- toYaml $annotations | nindent 4 }}
spec:
  type: {{ $external.type }}
  publishNotReadyAddresses: true
  {{- if eq $external.type "LoadBalancer" }}
  # The pods of a spread hub's own cluster use the address too, which some networks route only with Cluster.
  externalTrafficPolicy: {{ empty $spread | ternary "Local" "Cluster" }}
  {{- end }}
  {{- if and $spread (eq $external.type "ClusterIP") }}
  clusterIP: {{ get $spread $name | quote }}
  {{- else if and $spread (not $own) }}
  loadBalancerIP: {{ get $spread $name | quote }}
  {{- end }}
  selector: { statefulset.kubernetes.io/pod-name: {{ $name }} }
  ports:
    - { name: gateway, port: 30000, appProtocol: tcp }
    {{- if $.Values.tls.hubSigns }}
    # For the operators of other clusters, which have the hub sign their certificates.
    - { name: http, port: 8080, appProtocol: tcp }
    {{- end }}
    {{- if $spread }}
    - { name: raft, port: 32000, appProtocol: tcp }
    {{- end }}
{{- end }}
{{- end }}

{{- if .Values.networkPolicy.enabled }}
---
# Applications, nodes of other regions and monitoring reach two ports. The others are between nodes.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $prefix }}nodes
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quicksilver.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "quicksilver.nodeLabels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # By number: for a name, OVN-Kubernetes opens all ports.
    - ports: [{ port: 30000 }, { port: 8080 }]
    {{- if $spread }}
    # For the members in other clusters.
    - ports: [{ port: 32000 }]
    {{- end }}
    - from:
        - podSelector:
            matchLabels: {{- include "quicksilver.nodeLabels" . | nindent 14 }}
{{- end }}
