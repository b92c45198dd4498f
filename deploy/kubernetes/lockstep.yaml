# Generated from deploy/helm/lockstep by `pnpm run manifests`. See docs/start/containers.md.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: lockstep
  labels: { app.kubernetes.io/name: lockstep }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app.kubernetes.io/name: lockstep } }
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: lockstep
  labels: { app.kubernetes.io/name: lockstep }
data:
  lockstep.yaml: |
    admin: 0.0.0.0:8161
    cluster:
      listen: 0.0.0.0:61619
      members:
        lockstep-0: lockstep-0.lockstep-nodes:61619
        lockstep-1: lockstep-1.lockstep-nodes:61619
        lockstep-2: lockstep-2.lockstep-nodes:61619
    data: /var/lib/lockstep
    listeners:
    - stomp: 0.0.0.0:61613
    - ws: 0.0.0.0:61614
---
# For clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: lockstep
  labels: { app.kubernetes.io/name: lockstep }
spec:
  selector: { app.kubernetes.io/name: lockstep }
  ports:
    - { name: stomp, port: 61613, targetPort: stomp }
    - { name: ws, port: 61614, targetPort: ws }
    - { name: admin, port: 8161, targetPort: admin }
---
# Gives each node a name of its own.
apiVersion: v1
kind: Service
metadata:
  name: lockstep-nodes
  labels: { app.kubernetes.io/name: lockstep, app.kubernetes.io/component: nodes }
spec:
  clusterIP: None
  # Nodes must find each other before there is a master, and without a master none of them is ready.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: lockstep }
  ports:
    - { name: stomp, port: 61613, targetPort: stomp }
    - { name: peers, port: 61619, targetPort: peers }
    - { name: admin, port: 8161, targetPort: admin }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: lockstep
  labels: { app.kubernetes.io/name: lockstep }
spec:
  replicas: 3
  serviceName: lockstep-nodes
  # The first node becomes ready only when a second one runs. Updates still replace one node at a time.
  podManagementPolicy: Parallel
  # Without `partition`, a pod that is deleted during an update can return in its old version.
  updateStrategy: { type: RollingUpdate, rollingUpdate: { partition: 0 } }
  selector: { matchLabels: { app.kubernetes.io/name: lockstep } }
  template:
    metadata:
      labels: { app.kubernetes.io/name: lockstep }
    spec:
      # preStop, and the longest time that a node takes to stop.
      terminationGracePeriodSeconds: 35
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app.kubernetes.io/name: lockstep } }
      containers:
        - name: lockstep
          image: lockstep
          env:
            - { name: LOCKSTEP_NODE, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: LOCKSTEP_USERS, valueFrom: { secretKeyRef: { name: lockstep, key: users } } }
            - { name: LOCKSTEP_SECRET, valueFrom: { secretKeyRef: { name: lockstep, key: secret } } }
          ports:
            - { name: stomp, containerPort: 61613 }
            - { name: ws, containerPort: 61614 }
            - { name: peers, containerPort: 61619 }
            - { name: admin, containerPort: 8161 }
          # The node serves clients until the service sends no new ones.
          lifecycle: { preStop: { exec: { command: [sleep, '5'] } } }
          livenessProbe:
            httpGet: { path: /healthz, port: admin }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: admin }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 500m
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/lockstep }
            - { name: config, mountPath: /etc/lockstep }
      volumes:
        - { name: config, configMap: { name: lockstep } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
