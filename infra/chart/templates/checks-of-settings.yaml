{{- /* Refuses a removed setting, a time without a unit, and a control character, before any pod is replaced, because its node would not start. */}}
{{- $times := "^(?i)(security:certificatelife|replication:(stalesourceafter|returnafter|maxlag)|scrub:every|retention:(maxage|period))$" }}
{{- /* A list may have each item on a line of its own. */}}
{{- $lists := "^(?i)(flags:allowedorigins|hub:members|upstreams|keyspaces|audit:(keyspaces|values))$" }}
{{- range include "quicksilver.sets" . | fromYamlArray }}
  {{- $settings := deepCopy (.node.settings | default dict) }}
  {{- range .node.env }}
    {{- if hasPrefix "quicksilver__" (lower .name) }}{{ $_ := set $settings (substr 13 -1 .name | replace "__" ":") (.value | default "") }}{{ end }}
  {{- end }}
  {{- range $key, $value := $settings }}
    {{- if regexMatch "^(?i)(membership(:.*)?|hub:raftlog)$" $key }}
      {{- fail (printf "The setting %s no longer exists, and a node would not start with it. Remove it." $key) }}
    {{- end }}
    {{- if and (not (regexMatch $lists $key)) (regexMatch "[[:cntrl:]]" (include "quicksilver.text" $value)) }}
      {{- fail (printf "The setting %s has a control character, such as a line end. Remove it." $key) }}
    {{- end }}
    {{- $text := include "quicksilver.text" $value | trim }}
    {{- if and (regexMatch $times $key) (regexMatch "^([0-9]+(:[0-9]+)?|0*(2[4-9]|[3-9][0-9]|[1-9][0-9]{2,}):[0-9]+:[0-9]+)$" $text) }}
      {{- fail (printf "The setting %s is '%s'. Write that time with a unit, such as 30s, 48h or 7d." $key $text) }}
    {{- end }}
  {{- end }}
{{- end }}
