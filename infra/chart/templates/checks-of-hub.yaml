{{- /* Refuses a list of members with which no hub would form, or which would take a member from a running one. */}}
{{- $hub := include "quicksilver.hub" . }}
{{- $members := int .Values.hub.members }}
{{- $spread := include "quicksilver.spread" . | fromYaml }}
{{- $name := .Values.hub.name | default "hub" }}

{{- if or (not (regexMatch "^hub(-[a-z][a-z0-9]*)*$" $name)) (regexMatch "-(owner|gateway|http)$" $name) (gt (len $hub) 46) }}
  {{- fail (printf "hub.name is '%s'. Set it to hub, or to a short name such as hub-eu or hub-west2." $name) }}
{{- end }}
{{- if and (not $spread) (not (has $members (list 1 3 5))) }}
  {{- fail "Without hub.spread, hub.members must be one of 1, 3, 5." }}
{{- end }}
{{- if and .Values.workloadIdentity (not (include "quicksilver.issuerRegions" . | fromYamlArray)) }}
  {{- fail "With hub.spread or hub.name, pods use their tokens at a region. Add a region to this release, or turn off workloadIdentity." }}
{{- end }}

{{- if and $spread (not (has (len $spread) (list 3 5))) }}
  {{- $advice := "List the members of all releases, each name once. In values that are reused, null removes one." }}
  {{- fail (printf "hub.spread has %d members (%s), but needs 3 or 5. %s" (len $spread) (keys $spread | sortAlpha | join ", ") $advice) }}
{{- end }}
{{- $byte := "(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])" }}
{{- $holders := dict }}
{{- $own := list }}
{{- range $member, $address := $spread }}
  {{- if not (regexMatch "^[a-z][-a-z0-9]*-[0-4]$" $member) }}
    {{- fail (printf "hub.spread has '%s'. Name each member as its pod, such as %s-0." $member $hub) }}
  {{- end }}
  {{- if not (regexMatch (printf "^(%s[.]){3}%s$|^([0-9a-fA-F]{0,4}:){2,7}[0-9a-fA-F]{0,4}$" $byte $byte) $address) }}
    {{- fail (printf "hub.spread has '%s' for %s. Give the fixed IP address of its Service, without a port." $address $member) }}
  {{- end }}
  {{- if regexMatch "^(127|0)[.]|^[0:]*:0*1?$" $address }}
    {{- fail (printf "hub.spread has %s for %s, which no other pod can reach. Give the fixed IP address of its Service." $address $member) }}
  {{- end }}
  {{- $before := printf "%s-%d" (include "quicksilver.setOf" $member) (sub (regexFind "[0-4]$" $member | atoi) 1) }}
  {{- if and (not (hasSuffix "-0" $member)) (not (hasKey $spread $before)) }}
    {{- fail (printf "hub.spread has %s, but not %s. The members of each release are numbered from 0." $member $before) }}
  {{- end }}
  {{- with get $holders (lower $address) }}
    {{- fail (printf "hub.spread has %s for both %s and %s. Give each member an address of its own." $address . $member) }}
  {{- end }}
  {{- $_ := set $holders (lower $address) $member }}
  {{- if eq (include "quicksilver.setOf" $member) $hub }}{{ $own = append $own $member }}{{ end }}
{{- end }}

{{- if and $spread .Values.hub.enabled }}
  {{- range until $members }}
    {{- if not (has (printf "%s-%d" $hub .) $own) }}
      {{- $advice := "Add it, or correct hub.name and hub.members, which counts the members of this release." }}
      {{- fail (printf "hub.spread lacks %s-%d, a member of this release. %s" $hub . $advice) }}
    {{- end }}
  {{- end }}
  {{- if gt (len $own) $members }}
    {{- fail (printf "hub.spread has %s, but hub.members is %d. Take it out of the list, or raise hub.members." (last $own) $members) }}
  {{- end }}
  {{- $tls := .Values.tls }}
  {{- if and (ne $name "hub") (not (or $tls.authoritySecret (and $tls.certManager $tls.cluster))) }}
    {{- $advice := "Set tls.authoritySecret to a copy of that authority, or tls.certManager and tls.cluster." }}
    {{- fail (printf "All members need one authority, which only the release with the hub.name 'hub' generates. %s" $advice) }}
  {{- end }}
  {{- if and (ne $name "hub") (dig "local" "enabled" true (include "quicksilver.regions" . | fromYaml)) }}
    {{- fail "Each cluster's region needs a name of its own. Set regions.local.enabled to false, and add one such as regions.eu." }}
  {{- end }}
  {{- if and .Values.restore.name .Values.restore.copy }}
    {{- fail "restore.copy makes another cluster, which must not meet the members of this one. Empty hub.spread for a copy." }}
  {{- end }}
{{- end }}
