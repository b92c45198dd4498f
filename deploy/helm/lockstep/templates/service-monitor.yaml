{{- if .Values.serviceMonitor.enabled }}
{{- $secret := .Values.serviceMonitor.secretName | default (printf "%s-prometheus" .Release.Name) }}
# For the Prometheus Operator. The secret `{{ $secret }}` has the name and password of a user with `watch` for '>'.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name }}
  labels:
    {{ include "lockstep.label" . }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector: { matchLabels: { {{ include "lockstep.label" . }}, app.kubernetes.io/component: nodes } }
  endpoints:
    - port: admin
      path: /metrics
      basicAuth:
        username: { name: {{ $secret }}, key: username }
        password: { name: {{ $secret }}, key: password }
      {{- if .Values.tls.enabled }}
      scheme: https
      # Prometheus connects to the pods' addresses, which the certificate does not name.
      tlsConfig:
        serverName: {{ .Release.Name }}
        ca: { secret: { name: {{ include "lockstep.tlsSecret" . }}, key: {{ .Values.tls.caKey }} } }
      {{- end }}
{{- end }}
