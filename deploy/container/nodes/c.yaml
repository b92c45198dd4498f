# Node c of compose.yaml.
data: /var/lib/lockstep
admin: 0.0.0.0:8161
listeners:
  # For clients in Compose's network.
  - stomp: 0.0.0.0:61613
  - ws: 0.0.0.0:61614
  # For clients on the host. `advertise` is the address that compose.yaml publishes.
  - { stomp: 0.0.0.0:61713, network: host, advertise: 127.0.0.1:61633 }
  - { ws: 0.0.0.0:61714, network: host, advertise: 127.0.0.1:61634 }
