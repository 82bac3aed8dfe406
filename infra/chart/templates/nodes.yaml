{{- $revision := include "quicksilver.revision" . }}
{{- range include "quicksilver.sets" . | fromYamlArray }}
{{- $isHub := eq .role "hub" }}
{{- $labels := dict "app.kubernetes.io/component" .region "quicksilver-orleans/role" .role }}
{{- $selector := merge $labels (include "quicksilver.nodeLabels" $ | fromYaml) }}
{{- $settings := dict "BindAddress" "*" }}
{{- if .spreadsUpstreams }}{{ $_ := set $settings "Replication:SpreadUpstreams" true }}{{ end }}
{{- $spread := $isHub | ternary (include "quicksilver.spread" $ | fromYaml) dict }}
{{- $takesTokens := has .region (include "quicksilver.issuerRegions" $ | fromYamlArray) }}
{{- if $takesTokens }}
  {{- $_ := set $settings "Discovery:Server" "https://kubernetes.default.svc" }}
  {{- $_ := set $settings "Discovery:TokenFile" "/var/run/discovery/token" }}
  {{- $_ := set $settings "Discovery:Authorities" "/var/run/discovery/ca.crt" }}
{{- end }}
{{- if and $isHub $.Values.tls.hubSigns }}{{ $_ := set $settings "Security:Authority" "/etc/quicksilver/authority" }}{{ end }}
{{- if and $isHub $.Values.hub.external.domain }}
  {{- $_ := set $settings "AdvertisedGateway" (printf "$(POD_NAME).%s:30000" $.Values.hub.external.domain) }}
{{- end }}
---
# The names of the pods. They must resolve before a node is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .name | quote }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "quicksilver.labels" $ | nindent 4 }}
  {{- if ne .role "replicas" }}
  annotations: {{- include "quicksilver.confirmPruning" $ | nindent 4 }}
  {{- end }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- toYaml $selector | nindent 4 }}
  # A service mesh needs every port, and would take the protocol from its name.
  ports:
    - { name: gateway, port: 30000, appProtocol: tcp }
    - { name: http, port: 8080, appProtocol: https }
    {{- if $isHub }}
    - { name: raft, port: 32000, appProtocol: tcp }
    {{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .name | quote }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "quicksilver.labels" $ | nindent 4 }}
  annotations:
    quicksilver-orleans/revision: {{ $revision | quote }}
    quicksilver-orleans/volume: {{ printf "%s %s" .node.storage .node.storageClass | trim | quote }}
    {{- if ne .role "replicas" }}{{ include "quicksilver.confirmPruning" $ | nindent 4 }}{{ end }}
spec:
  serviceName: {{ .name | quote }}
  {{- if eq .role "replicas" }}
  replicas: {{ .replicas | int }}
  {{- else }}
  # The operator sets the replicas: a node must lose its vote or its shards before its pod goes.
  {{- end }}
  # A new hub forms when all members run. One after the other, the first would wait for ever.
  podManagementPolicy: Parallel
  # The operator replaces the pods. A rolling update of Kubernetes stops one even if another one is down.
  updateStrategy: { type: OnDelete }
  minReadySeconds: {{ .node.minReadySeconds | int }}
  selector:
    matchLabels: {{- toYaml $selector | nindent 6 }}
  template:
    metadata:
      {{- $podLabels := merge (deepCopy $selector) (.node.podLabels | default dict) }}
      {{- include "quicksilver.podMetadata" (list $ $podLabels .node.podAnnotations) | nindent 6 }}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      {{- include "quicksilver.pod" (list $ .node) | nindent 6 }}
      {{- if $spread }}
      {{- $hub := .name }}
      # The Raft names of other clusters' members, and for each own member the address at which those reach it.
      hostAliases:
        {{- range $name, $address := $spread }}
        {{- $set := include "quicksilver.setOf" $name }}
        - { ip: {{ $address | quote }}, hostnames: [{{ $name }}.{{ eq $set $hub | ternary "spread" $set }}] }
        {{- end }}
      {{- end }}
      {{- with include "quicksilver.affinity" (list . $selector) | fromYaml }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .node.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ .node.requireZones | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector:
            matchLabels: {{- toYaml $selector | nindent 14 }}
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          # Two members or owners on one machine would fail together. Other nodes may go wherever there is room.
          whenUnsatisfiable: {{ eq .role "replicas" | ternary "ScheduleAnyway" "DoNotSchedule" }}
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {{- toYaml $selector | nindent 14 }}
      containers:
        - name: node
          {{- include "quicksilver.container" (list $ .node.resources) | nindent 10 }}
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: Quicksilver__NodeId, value: $(POD_NAME) }
            - { name: Quicksilver__Address, value: {{ empty $spread | ternary "$(POD_IP)" "$(POD_NAME).spread" }} }
            - { name: Quicksilver__DataDirectory, value: /data/node }
            - { name: Quicksilver__Security__Certificate, value: /etc/quicksilver/$(POD_NAME).pem }
            # For qs in this container.
            - { name: QUICKSILVER_GATEWAY, value: "localhost:30000" }
            - { name: QUICKSILVER_CERTIFICATE, value: /etc/quicksilver/$(POD_NAME).pem }
            {{- if $isHub }}
            - { name: Quicksilver__Role, value: hub }
            - { name: Quicksilver__Hub__Members, value: {{ include "quicksilver.hubMembers" $ | quote }} }
            {{- else }}
            - { name: Quicksilver__Role, value: replica }
            - { name: Quicksilver__Region, value: {{ .region | quote }} }
            - { name: Quicksilver__Upstreams, value: {{ .upstreams | quote }} }
            {{- end }}
            {{- range $key, $value := mergeOverwrite $settings (.node.settings | default dict) }}
            {{- $section := hasPrefix "logging:" (lower $key) | ternary "" "Quicksilver__" }}
            - { name: {{ $section }}{{ replace ":" "__" $key }}, value: {{ include "quicksilver.text" $value | quote }} }
            {{- end }}
            {{- with .node.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - { name: gateway, containerPort: 30000 }
            - { name: http, containerPort: 8080 }
            {{- if $isHub }}
            - { name: raft, containerPort: 32000 }
            {{- end }}
          livenessProbe:
            httpGet: { path: /healthz/live, port: http, scheme: HTTPS }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /healthz/ready, port: http, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 2
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secrets, mountPath: /etc/quicksilver, readOnly: true }
            - { name: tmp, mountPath: /tmp }
            {{- if $takesTokens }}
            - { name: discovery, mountPath: /var/run/discovery, readOnly: true }
            {{- end }}
      volumes:
        {{- if $takesTokens }}
        # Every service account may read the keys of the cluster.
        - name: discovery
          projected:
            defaultMode: 288
            sources:
              - serviceAccountToken: { path: token, expirationSeconds: 3600 }
              - configMap: { name: kube-root-ca.crt }
        {{- end }}
        - { name: tmp, emptyDir: {} }
        # 288 is 0440.
        - { name: secrets, secret: { secretName: {{ .name }}-certificates, defaultMode: 288 } }
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .node.storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources: { requests: { storage: {{ .node.storage | quote }} } }
{{- end }}
