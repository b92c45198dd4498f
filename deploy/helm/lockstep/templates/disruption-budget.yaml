{{- if .Values.podDisruptionBudget.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: { {{ include "lockstep.label" . }} }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { {{ include "lockstep.label" . }} } }
{{- end }}
