{{- $name := print (include "quicksilver.prefix" .) "operator" }}
{{- $spec := include "quicksilver.operatorSpec" . | fromYaml }}
{{- with $spec.Error }}{{ fail . }}{{ end }}
{{- $sets := list }}
{{- $secrets := list $spec.tls.authoritySecret $spec.dashboardUsers | compact }}
{{- with $spec.tls.credentialsSecret }}{{ $secrets = list . (print $name "-certificate") }}{{ end }}
{{- $labelled := list }}
{{- range $set := $spec.sets }}
  {{- range until (int .size) }}{{ $labelled = append $labelled (printf "%s-%d" $set.name .) }}{{ end }}
  {{- $sets = append $sets .name }}
  {{- $secrets = append $secrets (print .name "-certificates") }}
{{- end }}
{{- range $spec.tls.applications }}{{ $secrets = append $secrets .secret }}{{ end }}
{{- with $spec.backup }}{{ $secrets = append $secrets .secret }}{{ end }}
{{- /* By default, Kubernetes would move the operator from a lost machine only after five minutes. */}}
{{- $place := deepCopy .Values.operator }}
{{- range list "not-ready" "unreachable" }}
  {{- $toleration := dict "key" (print "node.kubernetes.io/" .) "operator" "Exists" "effect" "NoExecute" "tolerationSeconds" 30 }}
  {{- $_ := set $place "tolerations" (append ($place.tolerations | default list) $toleration) }}
{{- end }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quicksilver.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quicksilver.labels" . | nindent 4 }}
rules:
  - { apiGroups: [""], resources: [secrets, configmaps], verbs: [create] }
  - { apiGroups: [""], resources: [secrets], verbs: [get, update], resourceNames: {{ toJson $secrets }} }
  - { apiGroups: [""], resources: [configmaps], verbs: [get, update], resourceNames: [{{ $name }}, {{ $spec.tls.authoritiesConfigMap }}] }
  - { apiGroups: [""], resources: [pods], verbs: [list, delete] }
  {{- with $labelled }}
  - { apiGroups: [""], resources: [pods], verbs: [patch], resourceNames: {{ toJson . }} }
  {{- end }}
  - { apiGroups: [""], resources: [pods/eviction], verbs: [create] }
  - { apiGroups: [apps], resources: [statefulsets], verbs: [get, patch], resourceNames: {{ toJson $sets }} }
  - { apiGroups: [apps], resources: [statefulsets/scale], verbs: [patch], resourceNames: {{ toJson $sets }} }
  - { apiGroups: [apps], resources: [deployments], verbs: [get], resourceNames: [{{ $name }}] }
  - { apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get, list, patch] }
  {{- if .Values.hub.enabled }}
  {{- $members := list }}
  {{- range until 5 }}{{ $members = append $members (printf "%s-%d" (include "quicksilver.hub" $) .) }}{{ end }}
  - { apiGroups: [""], resources: [services], verbs: [list] }
  - { apiGroups: [""], resources: [services], verbs: [patch, delete], resourceNames: {{ toJson $members }} }
  # For a restore.
  - { apiGroups: [""], resources: [persistentvolumeclaims], verbs: [create] }
  - { apiGroups: [batch], resources: [jobs], verbs: [get, create, delete] }
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quicksilver.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }} }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quicksilver.labels" . | nindent 4 }}
spec:
  replicas: 1
  # The old operator stops first. So an image that does not start reaches no node.
  strategy: { type: Recreate }
  # It is ready while its status is, so not before a rollout or a restore is complete.
  progressDeadlineSeconds: 86400
  selector:
    {{- $selector := dict "app.kubernetes.io/name" "quicksilver-operator" "app.kubernetes.io/instance" .Release.Name }}
    matchLabels: {{- toYaml $selector | nindent 6 }}
  template:
    metadata: {{- include "quicksilver.podMetadata" (list . $selector dict) | nindent 6 }}
    spec:
      serviceAccountName: {{ $name }}
      terminationGracePeriodSeconds: 10
      {{- include "quicksilver.pod" (list . $place) | nindent 6 }}
      containers:
        - name: operator
          {{- include "quicksilver.container" (list . .Values.operator.resources) | nindent 10 }}
          command: [/qs/quicksilver-operator, run]
          env:
            # "$$" keeps Kubernetes from replacing variables here.
            - { name: QUICKSILVER_OPERATOR, value: {{ toJson $spec | replace "$" "$$" | quote }} }
          readinessProbe:
            tcpSocket: { port: 8081 }
            periodSeconds: 2
            failureThreshold: 1
          volumeMounts:
            - { name: tmp, mountPath: /tmp }
      volumes:
        # It has the operator's key.
        - { name: tmp, emptyDir: { medium: Memory } }
{{- with .Values.tls.certManager }}
---
# The operator signs the certificates of the nodes with it. cert-manager leaves its Secret when the release is uninstalled.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $spec.tls.authoritySecret }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "quicksilver.labels" $ | nindent 4 }}
spec:
  isCA: true
  commonName: {{ $.Values.tls.cluster | default $.Release.Name | quote }}
  secretName: {{ $spec.tls.authoritySecret }}
  issuerRef: {{ toJson .issuerRef }}
  duration: {{ .duration | default "43800h" | quote }}
  # With a self-signed issuer it is the root, and a new key would lock out every application.
  privateKey: { algorithm: ECDSA, size: 256, encoding: PKCS8, rotationPolicy: Never }
{{- end }}
