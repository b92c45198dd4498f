# See docs/start/containers.md. The objects have the name of the release, and so do the secrets unless they are named here.

# Empty: the image of the chart's version. In a clone, build one, and push it to a registry that your cluster can reach.
image: ''
imagePullSecrets: []
# Keeps the feature level from rising, so that `helm rollback` can undo an upgrade. Set it to false again while this version
# runs: the next version does not start with a hold of the older level. See docs/operate/upgrades.md.
holdFeatureLevel: false

# The founding members. To change their number later, follow docs/operate/kubernetes.md, because an operator must also add or
# remove each member.
replicas: 3

# An existing secret with the keys `users` (as in LOCKSTEP_USERS) and `secret` (which the members share).
secretName: ''

# Kubernetes cannot change these after the installation.
storage:
  size: 10Gi
  # Empty: the cluster's default.
  className: ''

# TLS for clients, the admin port and the members.
tls:
  enabled: false
  # An existing secret with a certificate for all nodes. Default: RELEASE-tls.
  secretName: ''
  # Its keys. A secret of cert-manager has tls.crt and tls.key.
  certKey: node.crt
  keyKey: node.key
  caKey: ca.crt

# A certificate for the WebSocket listener alone, such as a public one for browsers. That listener then uses TLS in any case.
webSocketTls:
  # An existing secret. Empty: the listener is like the others.
  secretName: ''
  certKey: tls.crt
  keyKey: tls.key

# A listener for ActiveMQ's JMS clients, at port 61616 of the Service. It uses TLS if `tls` is enabled.
openwire:
  enabled: false

# The addresses that clients get for fail-over, as HOST:PORT, or as HOST for the port of the Service. Empty: each node's name in
# this namespace.
advertise:
  stomp: ''
  ws: ''

# Further keys of the nodes' configuration, such as `limits` or `cluster.lease`. To close the admin port to users without
# `admin` or `watch`, write { admin: { operatorsOnly: true } }.
config: {}
# Whether a change of the configuration replaces the nodes, one at a time.
restartOnChange: true
# Further variables of the nodes, such as LOCKSTEP_SECRETS_NAME.
env: []

# The broker's settings: users, permissions, destinations, links and so on. If there are any, a job applies them after each
# installation, upgrade and rollback, and so replaces the changes that were made in another way.
settings: {}
settingsJob:
  # An existing secret with the keys `login` and `passcode` of an administrator. Default: that of `secretName`.
  secretName: ''

# The first pod waits until a backup has been restored into its empty volume. Switch it off afterwards.
restore: false

# A node stays within the limit of memory. 10,000 connections need at least 1Gi.
resources:
  requests: { cpu: 500m, memory: 1Gi }
  limits: { memory: 1Gi }
nodeSelector: {}
tolerations: []
# Nodes prefer different machines. With `prefer` they also prefer different zones, and with `require` a pod waits until it can
# be spread evenly. A broker survives the loss of a zone only if it spans three. A volume keeps its pod in its zone, so set this
# before the installation.
spreadOverZones: none

# The Service for STOMP, WebSocket, OpenWire and the admin port. Another type publishes all of them.
service:
  type: ClusterIP

# A further Service, RELEASE-websocket, that publishes only the WebSocket listener.
webSocketService:
  enabled: false
  type: LoadBalancer
  port: 443
  annotations: {}

podDisruptionBudget:
  enabled: true

# Needs the Prometheus Operator.
serviceMonitor:
  enabled: false
  # An existing secret with the keys `username` and `password` of a user with `watch`. Default: RELEASE-prometheus.
  secretName: ''
  # The alert rules for this release. They need Prometheus 2.42 or newer.
  alertRules: true
  # For an Operator that selects its objects by a label.
  labels: {}
