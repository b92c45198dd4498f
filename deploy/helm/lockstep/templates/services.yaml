# For clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: { {{ include "lockstep.label" . }} }
spec:
  {{- if ne .Values.service.type "ClusterIP" }}
  type: {{ .Values.service.type }}
  {{- end }}
  selector: { {{ include "lockstep.label" . }} }
  ports:
    - { name: stomp, port: 61613, targetPort: stomp }
    - { name: ws, port: 61614, targetPort: ws }
    {{- if (.Values.openwire).enabled }}
    - { name: openwire, port: 61616, targetPort: openwire }
    {{- end }}
    - { name: admin, port: 8161, targetPort: admin }
---
# Gives each node a name of its own.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-nodes
  labels: { {{ include "lockstep.label" . }}, app.kubernetes.io/component: nodes }
spec:
  clusterIP: None
  # Nodes must find each other before there is a master, and without a master none of them is ready.
  publishNotReadyAddresses: true
  selector: { {{ include "lockstep.label" . }} }
  ports:
    - { name: stomp, port: 61613, targetPort: stomp }
    - { name: peers, port: 61619, targetPort: peers }
    - { name: admin, port: 8161, targetPort: admin }
{{- /* `helm upgrade --reuse-values` keeps the values of the earlier chart, which may lack these keys. */}}
{{- if (.Values.webSocketService).enabled }}
---
# For browsers: only the WebSocket listener.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-websocket
  labels: { {{ include "lockstep.label" . }} }
  {{- with .Values.webSocketService.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ .Values.webSocketService.type | default "LoadBalancer" }}
  selector: { {{ include "lockstep.label" . }} }
  ports:
    - { name: ws, port: {{ .Values.webSocketService.port | default 443 }}, targetPort: ws }
{{- end }}
