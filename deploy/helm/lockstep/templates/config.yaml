apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels: { {{ include "lockstep.label" . }} }
data:
  lockstep.yaml: |
    {{- include "lockstep.config" . | nindent 4 }}
