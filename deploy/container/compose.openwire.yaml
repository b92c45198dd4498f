# Adds a listener for ActiveMQ's JMS clients to each node of compose.yaml. See docs/start/containers.md.
services:
  a:
    environment: { LOCKSTEP_OPENWIRE: 0.0.0.0:61616 }
    ports: ['127.0.0.1:61616:61616']
  b:
    environment: { LOCKSTEP_OPENWIRE: 0.0.0.0:61616 }
    ports: ['127.0.0.1:61626:61616']
  c:
    environment: { LOCKSTEP_OPENWIRE: 0.0.0.0:61616 }
    ports: ['127.0.0.1:61636:61616']
