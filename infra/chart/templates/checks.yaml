{{- /* Refuses what the schema cannot, or could not explain. */}}
{{- $prefix := include "quicksilver.prefix" . }}
{{- $sets := include "quicksilver.sets" . | fromYamlArray }}
{{- $tls := .Values.tls }}

{{- if not .Values.image.repository }}
  {{- fail "Set image.repository, and image.tag, to an image that you have built from the Dockerfile in the root of the repository." }}
{{- end }}
{{- if regexMatch ":[^/]*$" .Values.image.repository }}
  {{- fail "image.repository ends with a tag or a digest. Put that into image.tag." }}
{{- end }}
{{- if not (regexMatch "^([a-z][-a-z0-9]{0,32})?$" $prefix) }}
  {{- fail (printf "Names would begin with '%s'. Set namePrefix to up to 33 letters, digits and hyphens, such as 'store-'." $prefix) }}
{{- end }}
{{- if not $sets }}
  {{- fail "There is neither a hub nor a region. Set hub.enabled, or add a region." }}
{{- end }}
{{- if and $tls.authoritySecret $tls.certManager }}
  {{- fail "Set only one of tls.authoritySecret and tls.certManager." }}
{{- end }}
{{- if and $tls.certManager (not $tls.certManager.issuerRef) }}
  {{- fail "tls.certManager needs an issuerRef, such as { kind: ClusterIssuer, name: company }." }}
{{- end }}
{{- if $tls.limited }}
  {{- $advice := "If other clusters or machines get their certificates from this hub, set tls.hubSigns=true." }}
  {{- fail (printf "Remove tls.limited (--set tls.limited=null): the hub stores whether certificates are limited. %s" $advice) }}
{{- end }}
{{- if contains "PRIVATE KEY" $tls.alsoTrust }}
  {{- fail "tls.alsoTrust has a private key, which Helm would store. Give it only certificates, such as ca.pem." }}
{{- end }}
{{- if and $tls.alsoTrust (not (contains "BEGIN CERTIFICATE" $tls.alsoTrust)) }}
  {{- fail "tls.alsoTrust has no certificate. It takes the text of a PEM file in UTF-8: use --set-file." }}
{{- end }}
{{- $reserved := list "admin" "operator" "backup" "dashboard" "prometheus" "ca" }}
{{- $cluster := $tls.cluster | default .Release.Name }}
{{- range $tls.applications }}
  {{- if has . (append $reserved $cluster) }}
    {{- fail (printf "tls.applications has '%s', which the chart or the cluster uses. Choose another name." .) }}
  {{- end }}
{{- end }}
{{- if has $cluster $reserved }}
  {{- fail (printf "The cluster cannot be named '%s', as one of its certificates is. Set tls.cluster." $cluster) }}
{{- end }}

{{- if and .Values.podMonitor.azure .Values.prometheusRule.enabled }}
  {{- fail "Azure's managed Prometheus reads no PrometheusRule. Turn off prometheusRule.enabled, and deploy infra/azure/alerts.bicep." }}
{{- end }}

{{- if $tls.credentialsSecret }}
  {{- $regions := list }}
  {{- range $sets }}{{ $regions = append $regions .region }}{{ end }}
  {{- if .Values.hub.enabled }}
    {{- fail "A release with a hub needs the authority. Empty tls.credentialsSecret, or set hub.enabled to false." }}
  {{- else if or $tls.authoritySecret $tls.certManager $tls.alsoTrust }}
    {{- fail "With tls.credentialsSecret the hub signs. Empty tls.authoritySecret, tls.certManager and tls.alsoTrust." }}
  {{- else if gt (len (uniq $regions)) 1 }}
    {{- fail (printf "tls.credentialsSecret is for one region, and this release has %s. Disable the others." (uniq $regions | join ", ")) }}
  {{- else if or .Values.dashboard.enabled $tls.applications }}
    {{- fail "The credentials of a region get no certificate for the dashboard or tls.applications. Set those in the hub's release." }}
  {{- else if and .Values.podMonitor.enabled (not .Values.podMonitor.tokenSecret) }}
    {{- fail "With tls.credentialsSecret, Prometheus gets no certificate. Set podMonitor.tokenSecret." }}
  {{- end }}
{{- end }}

{{- if not .Values.hub.enabled }}
  {{- if not (or $tls.credentialsSecret $tls.authoritySecret (and $tls.certManager $tls.cluster)) }}
    {{- fail "Without a hub, set tls.credentialsSecret to the credentials of the region. Or set tls.authoritySecret to a copy of the hub's authority, or tls.certManager and tls.cluster." }}
  {{- end }}
  {{- if .Values.restore.name }}
    {{- fail "A restore makes a hub. Set hub.enabled, or restore in the release that has the hub." }}
  {{- end }}
{{- end }}

{{- with .Values.backup }}
  {{- if and .enabled (not (or .url .secret)) }}
    {{- fail "backup.enabled needs backup.url, or a backup.secret with the key BACKUP." }}
  {{- end }}
  {{- if and $.Values.restore.name (not (or $.Values.restore.url .url .secret)) }}
    {{- fail "restore.name needs restore.url or backup.url." }}
  {{- end }}
  {{- if and (or (hasPrefix "/" .url) (hasPrefix "/" $.Values.restore.url)) (not .volumeClaim) }}
    {{- fail "A backup in a directory needs backup.volumeClaim, which is mounted at /backup." }}
  {{- end }}
{{- end }}

{{- range $name, $region := include "quicksilver.regions" . | fromYaml }}
{{- if dig "enabled" true $region }}
  {{- $at := print "regions." $name }}
  {{- if or (not (regexMatch "^[a-z]([-a-z0-9]*[a-z0-9])?$" $name)) (gt (len (print $prefix $name)) 46) }}
    {{- fail (printf "%s: a name has lowercase letters, digits and hyphens, and at most 46 with the prefix '%s'." $at $prefix) }}
  {{- end }}
  {{- if regexMatch (printf "^(operator|dashboard|(hub|%s)(-[0-9])?)$|-(owner|gateway|http)$" ($.Values.hub.name | default "hub")) $name }}
    {{- fail (printf "%s: the chart uses this name for something else. Choose another one." $at) }}
  {{- end }}
  {{- if has $name (list "true" "false") }}
    {{- fail "YAML reads the name of a region, such as no or on, as true or false. Put it in quotes." }}
  {{- end }}
  {{- $present := dig "spec" "replicas" 0 (lookup "apps/v1" "StatefulSet" $.Release.Namespace (print $prefix $name)) | int }}
  {{- $presentOwners := dig "spec" "replicas" 0 (lookup "apps/v1" "StatefulSet" $.Release.Namespace (print $prefix $name "-owner")) }}
  {{- if not (or (include "quicksilver.hubGateways" $) $region.upstreams) }}
    {{- fail (printf "Without a hub, set %s.upstreams to the gateways of its members, or %s.enabled to false." $at $at) }}
  {{- end }}
  {{- if hasKey $region "owners" }}
    {{- $shards := $region.shards | default dict }}
    {{- $copies := dig "copies" 2 $shards | int }}
    {{- $owners := int $region.owners }}
    {{- if hasKey $region "replicas" }}
      {{- fail (printf "%s has owners, so its other nodes are edges. Set edges in place of replicas, and replicas to null." $at) }}
    {{- end }}
    {{- if and $owners (lt $owners $copies) }}
      {{- fail (printf "%s: %d copies need at least %d owners. Raise owners, or lower shards.copies." $at $copies $copies) }}
    {{- end }}
    {{- if gt $owners (mul $copies (dig "count" 32 $shards)) }}
      {{- fail (printf "%s has more owners than copies of shards. Raise shards.count." $at) }}
    {{- end }}
    {{- if and $owners (not $presentOwners) (lt (int $region.edges) $present) }}
      {{- fail (printf "%s: its %d nodes must serve until the owners have the values. Set edges to %d for now." $at $present $present) }}
    {{- end }}
    {{- if not (or $owners $region.edges) }}
      {{- fail (printf "%s has no owners, so its edges get all values. Set edges to at least 1." $at) }}
    {{- end }}
  {{- else if or (hasKey $region "edges") (hasKey $region "edge") (hasKey $region "shards") }}
    {{- fail (printf "%s: edges and shards need owners." $at) }}
  {{- else if $presentOwners }}
    {{- fail (printf "%s still has owners, and only they have its values. Set owners to 0 first, and wait until they are gone." $at) }}
  {{- end }}
{{- end }}
{{- end }}

{{- $resources := dict "backup" .Values.backup.resources "dashboard" .Values.dashboard.resources "operator" .Values.operator.resources }}
{{- range $sets }}{{ $_ := set $resources .name .node.resources }}{{ end }}
{{- range $name, $one := $resources }}
  {{- $request := dig "requests" "memory" 0 $one }}
  {{- $limit := dig "limits" "memory" $request $one }}
  {{- if gt (include "quicksilver.bytes" $request | float64) (include "quicksilver.bytes" $limit | float64) }}
    {{- fail (printf "The resources of %s request %v of memory, but have a limit of %v. Set both." $name $request $limit) }}
  {{- end }}
{{- end }}

{{- /* A rollback, and a tool that only renders the chart, skip the checks that look at the cluster. The operator repeats them. */}}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
  {{- $labels := .spec.selector.matchLabels | default dict }}
  {{- $isOurs := and (hasKey $labels "quicksilver-orleans/role") (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) }}
  {{- $name := print $prefix (get $labels "app.kubernetes.io/component") }}
  {{- if eq (get $labels "quicksilver-orleans/role") "hub" }}{{ $name = include "quicksilver.hub" $ }}{{ end }}
  {{- if and $isOurs (not (has .metadata.name (list $name (print $name "-owner")))) }}
    {{- fail (printf "hub.name and namePrefix cannot change: %s would be replaced by empty nodes. Set them as they were." .metadata.name) }}
  {{- end }}
{{- end }}
{{- if and (kindIs "invalid" .Values.backup.enabled) (lookup "batch/v1" "CronJob" .Release.Namespace (print $prefix "backup")) }}
  {{- $advice := "Pass your values with -f, or add --reset-then-reuse-values. To end the backups, add --set backup.enabled=false" }}
  {{- fail (printf "This release makes backups, and these values lack backup.enabled. %s" $advice) }}
{{- end }}
{{- $runningHub := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "quicksilver.hub" .) }}
{{- if and (kindIs "invalid" $tls.hubSigns) (contains "/etc/quicksilver/authority" (toJson $runningHub.spec)) }}
  {{- $advice := "If other clusters or machines renew their certificates there, add --set tls.hubSigns=true. If not, set it to false" }}
  {{- fail (printf "The hub of this release signs certificates, and these values lack tls.hubSigns. %s" $advice) }}
{{- end }}
{{- $hubSecret := print (include "quicksilver.hub" .) "-certificates" }}
{{- if and .Values.restore.copy .Values.restore.name (lookup "v1" "Secret" .Release.Namespace $hubSecret) }}
  {{- $state := (lookup "v1" "ConfigMap" .Release.Namespace (print $prefix "operator")).data | default dict }}
  {{- if not (hasKey $state (print "restore." (include "quicksilver.text" .Values.restore.name))) }}
    {{- fail "restore.copy makes another cluster, which the regions of this release would not follow. Use it with a new release." }}
  {{- end }}
{{- end }}
{{- range $sets }}
  {{- $existing := lookup "apps/v1" "StatefulSet" $.Release.Namespace .name }}
  {{- $isAlone := not (contains "," (include "quicksilver.hubMembers" $)) }}
  {{- if and (eq .role "hub") $isAlone (gt (dig "spec" "replicas" 0 $existing | int) 1) }}
    {{- fail "A hub cannot be reduced to one member. Set hub.members to 3 or 5." }}
  {{- end }}
  {{- $volume := printf "%s %s" .node.storage .node.storageClass | trim }}
  {{- $before := dig "metadata" "annotations" "quicksilver-orleans/volume" $volume $existing }}
  {{- if ne $before $volume }}
    {{- $advice := "To enlarge them, set growTo. If they have no data yet, uninstall, delete their claims, and install again." }}
    {{- fail (printf "Kubernetes cannot change the volumes of %s from '%s' to '%s'. %s" .name $before $volume $advice) }}
  {{- end }}
  {{- $claim := lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s-0" .name) }}
  {{- $class := dig "spec" "storageClassName" "" $claim }}
  {{- if and (not $existing) (eq (dig "status" "phase" "" $claim) "Pending") (ne $class .node.storageClass) }}
    {{- fail (printf "data-%s-0 is left from an earlier installation, and waits for the storage class '%s'. Delete such claims." .name $class) }}
  {{- end }}
  {{- if and .node.growTo (lt (include "quicksilver.bytes" .node.growTo | float64) (include "quicksilver.bytes" .node.storage | float64)) }}
    {{- fail (printf "growTo of %s is %s, less than its storage of %s. Volumes cannot shrink." .name .node.growTo .node.storage) }}
  {{- end }}
  {{- range $key, $_ := .node.settings }}
    {{- if regexMatch "^(?i)(role|nodeid|region|datadirectory|address|upstreams|hub:members|security:certificate|ports:.*)$" $key }}
      {{- fail (printf "The chart sets %s itself. Remove it from settings." $key) }}
    {{- end }}
  {{- end }}
{{- end }}
