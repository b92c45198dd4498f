# Generated from deploy/helm/lockstep by `pnpm run manifests`. See docs/start/containers.md.
# For the Prometheus Operator. The secret `lockstep-prometheus` has the name and password of a user with `watch` for '>'.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: lockstep
  labels:
    app.kubernetes.io/name: lockstep
spec:
  selector: { matchLabels: { app.kubernetes.io/name: lockstep, app.kubernetes.io/component: nodes } }
  endpoints:
    - port: admin
      path: /metrics
      basicAuth:
        username: { name: lockstep-prometheus, key: username }
        password: { name: lockstep-prometheus, key: password }
