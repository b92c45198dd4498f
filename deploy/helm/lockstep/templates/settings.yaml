{{- if .Values.settings }}
{{- $name := printf "%s-settings" .Release.Name }}
{{- $secret := .Values.settingsJob.secretName | default (include "lockstep.secret" .) }}
# A secret, because the settings contain the hashes of passwords.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: { {{ include "lockstep.label" . }} }
stringData:
  broker.yaml: |
    {{- toYaml .Values.settings | nindent 4 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  labels: { {{ include "lockstep.label" . }} }
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  # It fails until the broker has a master. Applying the same settings again changes nothing.
  backoffLimit: 10
  template:
    metadata:
      # Not the label of the nodes: the services and the disruption budget would count this pod.
      labels: { app.kubernetes.io/name: {{ $name }} }
    spec:
      restartPolicy: Never
      {{- include "lockstep.podSecurity" . | nindent 6 }}
      containers:
        - name: apply
          image: {{ include "lockstep.image" . }}
          args:
            - settings
            - apply
            - /etc/lockstep-settings/broker.yaml
            - --yes
            - --admin={{ ternary "https" "http" .Values.tls.enabled }}://{{ .Release.Name }}:8161
            {{- if .Values.tls.enabled }}
            - --ca=/etc/lockstep-tls/{{ .Values.tls.caKey }}
            {{- end }}
          env:
            - { name: LOCKSTEP_LOGIN, valueFrom: { secretKeyRef: { name: {{ $secret }}, key: login } } }
            - { name: LOCKSTEP_PASSCODE, valueFrom: { secretKeyRef: { name: {{ $secret }}, key: passcode } } }
          resources: { requests: { cpu: 100m, memory: 256Mi }, limits: { memory: 256Mi } }
          {{- include "lockstep.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - { name: settings, mountPath: /etc/lockstep-settings }
            {{- if .Values.tls.enabled }}
            - { name: tls, mountPath: /etc/lockstep-tls }
            {{- end }}
      volumes:
        - { name: settings, secret: { secretName: {{ $name }} } }
        {{- if .Values.tls.enabled }}
        - name: tls
          secret:
            secretName: {{ include "lockstep.tlsSecret" . }}
            items: [{ key: {{ .Values.tls.caKey }}, path: {{ .Values.tls.caKey }} }]
        {{- end }}
{{- end }}
