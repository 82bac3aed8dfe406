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
    - { name: gateway, port: 30000 }
    - { name: http, port: 8080 }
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
{{- if and .Values.hub.enabled $external.domain }}
{{- range $i := until (int .Values.hub.members) }}
{{- $own := dict }}
{{- if lt $i (len ($external.memberAnnotations | default list)) }}{{ $own = index $external.memberAnnotations $i }}{{ end }}
---
# Also for a member that is not ready: nodes and clients ask it whether it is, and qs what it lacks.
apiVersion: v1
kind: Service
metadata:
  name: {{ $prefix }}hub-{{ $i }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "quicksilver.labels" $ | nindent 4 }}
  annotations: {{- merge (deepCopy $own) ($external.annotations | default dict) | toYaml | nindent 4 }}
spec:
  type: {{ $external.type }}
  publishNotReadyAddresses: true
  {{- if eq $external.type "LoadBalancer" }}
  externalTrafficPolicy: Local
  {{- end }}
  selector: { statefulset.kubernetes.io/pod-name: {{ $prefix }}hub-{{ $i }} }
  ports:
    - { name: gateway, port: 30000 }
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
    - ports: [{ port: gateway }, { port: http }]
    - from:
        - podSelector:
            matchLabels: {{- include "quicksilver.nodeLabels" . | nindent 14 }}
{{- end }}
