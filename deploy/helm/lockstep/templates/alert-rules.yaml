{{- /* `helm upgrade --reuse-values` keeps the values of the earlier chart, which may lack this key. */ -}}
{{- if and .Values.serviceMonitor.enabled (dig "alertRules" true .Values.serviceMonitor) }}
{{- /* The Operator names the job after the service. */ -}}
{{- $nodes := printf "namespace=%q,job=\"%s-nodes\"" .Release.Namespace .Release.Name }}
{{- $rules := .Files.Get "files/lockstep-alerts.yml" | fromYaml }}
{{- range $group := $rules.groups }}
{{- range $rule := $group.rules }}
{{- /* Every metric gets the selector, so that the rules of two releases do not report each other's nodes. */ -}}
{{- $expr := $rule.expr | replace "{job=~\"lockstep.*\"}" "" }}
{{- $expr = regexReplaceAll "\\b(up|lockstep[_:]\\w+)\\b(?:\\{([^}]*)\\})?" $expr (printf "${1}{%s,${2}}" $nodes) }}
{{- $_ := set $rule "expr" (replace ",}" "}" $expr) }}
{{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ .Release.Name }}
  labels:
    {{ include "lockstep.label" . }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- toYaml $rules | nindent 2 }}
{{- end }}
