{{- if .Values.dashboard.enabled }}
{{- $name := print (include "quicksilver.prefix" .) "dashboard" }}
{{- $selector := dict "app.kubernetes.io/name" "quicksilver-dashboard" "app.kubernetes.io/instance" .Release.Name }}
{{- $command := list "/qs/qs" "dashboard" "--listen" "*" "--port" "8443" "--users" "/etc/quicksilver/users" }}
{{- if .Values.dashboard.clientSecret }}
  {{- $command = concat $command (list "--client-secret-file" "/etc/quicksilver/client-secret") }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quicksilver.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.dashboard.replicas | default 1 }}
  selector:
    matchLabels: {{- toYaml $selector | nindent 6 }}
  template:
    metadata: {{- include "quicksilver.podMetadata" (list . $selector dict) | nindent 6 }}
    spec:
      automountServiceAccountToken: false
      {{- include "quicksilver.pod" (list . .Values.operator) | nindent 6 }}
      containers:
        - name: dashboard
          {{- include "quicksilver.container" (list . .Values.dashboard.resources) | nindent 10 }}
          command: {{ concat $command (.Values.dashboard.options | default list) | toJson }}
          env:
            - { name: QUICKSILVER_GATEWAY, value: {{ include "quicksilver.toolGateways" . | quote }} }
            - { name: QUICKSILVER_CERTIFICATE, value: /etc/quicksilver/dashboard.pem }
          ports:
            - { name: https, containerPort: 8443 }
          readinessProbe:
            tcpSocket: { port: https }
            periodSeconds: 5
          volumeMounts:
            - { name: secrets, mountPath: /etc/quicksilver, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: tmp, emptyDir: {} }
        - name: secrets
          projected:
            defaultMode: 288
            sources:
              - secret: { name: {{ $name }}-certificate }
              - secret: { name: {{ .Values.dashboard.usersSecret | default (print $name "-users") | quote }} }
              {{- with .Values.dashboard.clientSecret }}
              - secret: { name: {{ . | quote }} }
              {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quicksilver.labels" . | nindent 4 }}
spec:
  selector: {{- toYaml $selector | nindent 4 }}
  ports:
    - { name: https, port: 8443, appProtocol: https }
{{- end }}
