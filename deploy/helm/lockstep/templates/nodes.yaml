{{- $scheme := ternary ", scheme: HTTPS" "" .Values.tls.enabled -}}
{{- /* `pnpm run manifests` takes the time for a stop from the program. */ -}}
{{- $stopSeconds := 30 -}}
{{- $preStopSeconds := 5 -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: { {{ include "lockstep.label" . }} }
spec:
  replicas: {{ int .Values.replicas }}
  serviceName: {{ .Release.Name }}-nodes
  # The first node becomes ready only when a second one runs. Updates still replace one node at a time.
  podManagementPolicy: Parallel
  # Without `partition`, a pod that is deleted during an update can return in its old version.
  updateStrategy: { type: RollingUpdate, rollingUpdate: { partition: 0 } }
  selector: { matchLabels: { {{ include "lockstep.label" . }} } }
  template:
    metadata:
      labels: { {{ include "lockstep.label" . }} }
      {{- if .Values.restartOnChange }}
      annotations: { checksum/config: {{ include "lockstep.config" . | sha256sum | quote }} }
      {{- end }}
    spec:
      # preStop, and the longest time that a node takes to stop.
      terminationGracePeriodSeconds: {{ add $preStopSeconds $stopSeconds }}
      {{- include "lockstep.podSecurity" . | nindent 6 }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { {{ include "lockstep.label" . }} } }
        {{- with get (dict "prefer" "ScheduleAnyway" "require" "DoNotSchedule") (toString .Values.spreadOverZones) }}
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: {{ . }}
          labelSelector: { matchLabels: { {{ include "lockstep.label" $ }} } }
        {{- end }}
      {{- if .Values.restore }}
      initContainers:
        - name: restore
          image: {{ include "lockstep.image" . }}
          # `lockstep restore` runs in this container, which must outlast it.
          command:
            - sh
            - -c
            - |
              [ "$LOCKSTEP_NODE" = {{ .Release.Name }}-0 ] || exit 0
              cd "$0"
              until [ -e identity.json ] && [ ! -e restore.unfinished ]; do sleep 1; done
              for second in 1 2 3 4 5 6 7 8 9 10; do sleep 1; ls -d restore-input-* > /dev/null 2>&1 || break; done
            - /var/lib/lockstep
          env:
            - { name: LOCKSTEP_NODE, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: LOCKSTEP_SECRET, valueFrom: { secretKeyRef: { name: {{ include "lockstep.secret" . }}, key: secret } } }
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          {{- include "lockstep.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/lockstep }
            - { name: config, mountPath: /etc/lockstep }
            {{- if .Values.tls.enabled }}
            - { name: tls, mountPath: /etc/lockstep-tls }
            {{- end }}
      {{- end }}
      containers:
        - name: lockstep
          image: {{ include "lockstep.image" . }}
          env:
            - { name: LOCKSTEP_NODE, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: LOCKSTEP_USERS, valueFrom: { secretKeyRef: { name: {{ include "lockstep.secret" . }}, key: users } } }
            - { name: LOCKSTEP_SECRET, valueFrom: { secretKeyRef: { name: {{ include "lockstep.secret" . }}, key: secret } } }
            {{- if .Values.holdFeatureLevel }}
            - { name: LOCKSTEP_HOLD_FEATURE_LEVEL, value: 'true' }
            {{- end }}
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - { name: stomp, containerPort: 61613 }
            - { name: ws, containerPort: 61614 }
            {{- if (.Values.openwire).enabled }}
            - { name: openwire, containerPort: 61616 }
            {{- end }}
            - { name: peers, containerPort: 61619 }
            - { name: admin, containerPort: 8161 }
          # The node serves clients until the service sends no new ones.
          lifecycle: { preStop: { exec: { command: [sleep, '{{ $preStopSeconds }}'] } } }
          livenessProbe:
            httpGet: { path: /healthz, port: admin{{ $scheme }} }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: admin{{ $scheme }} }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          {{- include "lockstep.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/lockstep }
            - { name: config, mountPath: /etc/lockstep }
            {{- if .Values.tls.enabled }}
            - { name: tls, mountPath: /etc/lockstep-tls }
            {{- end }}
            {{- if include "lockstep.webSocketSecret" . }}
            - { name: websocket-tls, mountPath: /etc/lockstep-websocket-tls }
            {{- end }}
      volumes:
        - { name: config, configMap: { name: {{ .Release.Name }} } }
        {{- if .Values.tls.enabled }}
        - { name: tls, secret: { secretName: {{ include "lockstep.tlsSecret" . }} } }
        {{- end }}
        {{- with include "lockstep.webSocketSecret" . }}
        - { name: websocket-tls, secret: { secretName: {{ . }} } }
        {{- end }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: {{ .Values.storage.size }} } }
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
