{{/* The image tag. A tag cannot contain "+", which a version can. */}}
{{- define "mooring.tag" -}}
{{ .Values.tag | default .Chart.AppVersion | replace "+" "_" }}
{{- end }}

{{/* An image reference. Takes the root context and the values of a workload. A name with a "/" already has a registry. */}}
{{- define "mooring.image" -}}
{{- $root := index . 0 -}}
{{- $name := (index . 1).image -}}
{{- $digest := (index . 1).digest -}}
{{- if and $digest (contains "@" $name) -}}
{{- fail (printf "image %s already has a digest: remove it there, or leave the value digest empty" $name) -}}
{{- end -}}
{{- if and $root.Values.registry (not (contains "/" $name)) -}}
{{- $name = printf "%s/%s" (trimSuffix "/" $root.Values.registry) $name -}}
{{- end -}}
{{ $name }}{{ if not (contains ":" (base $name)) }}:{{ include "mooring.tag" $root }}{{ end }}{{ with $digest }}@{{ . }}{{ end }}
{{- end }}

{{/* Not empty if the cluster is older than a version. Takes the root context and a version such as "1.30". */}}
{{- define "mooring.before" -}}
{{- if semverCompare (printf "<%s.0-0" (index . 1)) (index . 0).Capabilities.KubeVersion.Version }}true{{ end -}}
{{- end }}

{{/* Not empty if PriorityClasses are used. Before 1.19, the scheduler would evict databases for them. */}}
{{- define "mooring.priorityClasses" -}}
{{- if and .Values.priorityClasses (not (include "mooring.before" (list . "1.19"))) }}true{{ end -}}
{{- end }}

{{/*
mooring.tlsTextOff is the agent's flag that restricts reading inside TLS, or empty. With auto, a release keeps the
setting of the installed agents, so that an upgrade reveals no text that TLS has hidden.
*/}}
{{- define "mooring.tlsTextOff" -}}
{{- if kindIs "bool" .Values.agent.tlsText -}}
  {{- if not .Values.agent.tlsText }}--tls-text=false{{ end -}}
{{- else -}}
  {{- with lookup "apps/v1" "DaemonSet" .Release.Namespace "mooring-agent" -}}
    {{- $args := list -}}
    {{- range .spec.template.spec.containers -}}
      {{- $args = concat $args (default list .args) -}}
    {{- end -}}
    {{- if has "--tls-text=false" $args -}}
      --tls-text=false
    {{- else if or (has "--tls-text-by-default=false" $args) (not (has "--tls-text-by-default" $args)) -}}
      --tls-text-by-default=false
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end -}}
