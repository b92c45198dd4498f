{{/* Selects the nodes of this release. Kubernetes cannot change the selector of a StatefulSet. */}}
{{- define "lockstep.label" -}}
app.kubernetes.io/name: {{ .Release.Name }}
{{- end }}

{{/* A released chart names its image in Chart.yaml, because `helm upgrade --reuse-values` keeps the earlier values.yaml. */}}
{{- define "lockstep.image" -}}
{{ .Values.image | default (index .Chart.Annotations "lockstep/image") | default "lockstep" }}
{{- end }}

{{- define "lockstep.secret" -}}
{{ .Values.secretName | default .Release.Name }}
{{- end }}

{{- define "lockstep.tlsSecret" -}}
{{ .Values.tls.secretName | default (printf "%s-tls" .Release.Name) }}
{{- end }}

{{/* Empty: none. After `helm upgrade --reuse-values`, the values of an earlier chart lack the whole section. */}}
{{- define "lockstep.webSocketSecret" -}}
{{ (.Values.webSocketTls).secretName | default "" }}
{{- end }}

{{- define "lockstep.podSecurity" -}}
automountServiceAccountToken: false
securityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- with get $.Values $key }}
{{ $key }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}

{{- define "lockstep.containerSecurity" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{/* Takes a key of `advertise`, its value, and the type and port of its Service. Returns HOST:PORT. */}}
{{- define "lockstep.advertised" -}}
{{- if regexMatch ":[0-9]+$" .address }}
{{- .address }}
{{- else if eq (toString .type) "NodePort" }}
{{- fail (printf "advertise.%s needs a port, because Kubernetes chooses that of a NodePort: write %s:PORT" .key .address) }}
{{- else }}
{{- printf "%s:%d" .address (int .port) }}
{{- end }}
{{- end }}

{{/* The configuration file of the nodes. */}}
{{- define "lockstep.config" -}}
{{- $name := .Release.Name }}
{{- $tls := .Values.tls }}
{{- $members := dict }}
{{- range $i := until (int .Values.replicas) }}
{{- $_ := set $members (printf "%s-%d" $name $i) (printf "%s-%d.%s-nodes:61619" $name $i $name) }}
{{- end }}
{{- $stomp := dict (ternary "stomps" "stomp" $tls.enabled) "0.0.0.0:61613" }}
{{- $ws := dict (ternary "wss" "ws" $tls.enabled) "0.0.0.0:61614" }}
{{- if include "lockstep.webSocketSecret" . }}
{{- $cert := printf "/etc/lockstep-websocket-tls/%s" (.Values.webSocketTls.certKey | default "tls.crt") }}
{{- $key := printf "/etc/lockstep-websocket-tls/%s" (.Values.webSocketTls.keyKey | default "tls.key") }}
{{- $ws = dict "wss" "0.0.0.0:61614" "tls" (dict "cert" $cert "key" $key) }}
{{- end }}
{{- with .Values.advertise.stomp }}
{{- $listener := dict "key" "stomp" "address" . "type" $.Values.service.type "port" 61613 }}
{{- $_ := set $stomp "advertise" (include "lockstep.advertised" $listener) }}
{{- end }}
{{- with .Values.advertise.ws }}
{{- $listener := dict "key" "ws" "address" . "type" $.Values.service.type "port" 61614 }}
{{- if ($.Values.webSocketService).enabled }}
{{- $_ := set $listener "type" $.Values.webSocketService.type }}
{{- $_ := set $listener "port" ($.Values.webSocketService.port | default 443) }}
{{- end }}
{{- $_ := set $ws "advertise" (include "lockstep.advertised" $listener) }}
{{- end }}
{{- $listeners := list $stomp $ws }}
{{- if (.Values.openwire).enabled }}
{{- $listeners = append $listeners (dict (ternary "openwires" "openwire" $tls.enabled) "0.0.0.0:61616") }}
{{- end }}
{{- $cluster := dict "listen" "0.0.0.0:61619" "members" $members }}
{{- $config := dict "data" "/var/lib/lockstep" "listeners" $listeners "admin" "0.0.0.0:8161" "cluster" $cluster }}
{{- if or $tls.enabled (hasKey .Values.config "admin") }}
{{- $_ := set $config "admin" (dict "listen" "0.0.0.0:8161" "tls" $tls.enabled) }}
{{- end }}
{{- if $tls.enabled }}
{{- $cert := printf "/etc/lockstep-tls/%s" $tls.certKey }}
{{- $key := printf "/etc/lockstep-tls/%s" $tls.keyKey }}
{{- $_ := set $config "tls" (dict "cert" $cert "key" $key) }}
{{- $_ := set $cluster "tls" (dict "cert" $cert "key" $key "ca" (printf "/etc/lockstep-tls/%s" $tls.caKey)) }}
{{- end }}
{{- toYaml (mergeOverwrite $config (deepCopy .Values.config)) }}
{{- end }}
