# Three nodes on one machine. See docs/start/containers.md.
name: lockstep

x-node: &node
  image: lockstep
  pull_policy: never
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  # More than the longest time that a node takes to stop.
  stop_grace_period: 30s
  healthcheck:
    test:
      - CMD
      - node
      - -e
      - "fetch('http://127.0.0.1:8161/readyz').then(({ ok }) => process.exit(ok ? 0 : 1), () => process.exit(1))"
    interval: 5s
    start_period: 60s

x-environment: &environment
  LOCKSTEP_MEMBERS: a=a:61619,b=b:61619,c=c:61619
  LOCKSTEP_PEER_LISTEN: 0.0.0.0:61619
  LOCKSTEP_USERS: ${LOCKSTEP_USERS:?write LOCKSTEP_USERS=NAME:PASSWORD to the file .env}
  LOCKSTEP_SECRET: ${LOCKSTEP_SECRET:?write LOCKSTEP_SECRET= and the output of "openssl rand -hex 32" to the file .env}

services:
  a:
    <<: *node
    # The others use this image. Several builds with one tag would collide.
    build: { context: ../.., dockerfile: deploy/container/Dockerfile }
    environment: { <<: *environment, LOCKSTEP_NODE: a }
    ports: ['127.0.0.1:61613:61713', '127.0.0.1:61614:61714', '127.0.0.1:8161:8161']
    volumes: ['data-a:/var/lib/lockstep', './nodes/a.yaml:/etc/lockstep/lockstep.yaml:ro,z']
  b:
    <<: *node
    environment: { <<: *environment, LOCKSTEP_NODE: b }
    ports: ['127.0.0.1:61623:61713', '127.0.0.1:61624:61714', '127.0.0.1:8162:8161']
    volumes: ['data-b:/var/lib/lockstep', './nodes/b.yaml:/etc/lockstep/lockstep.yaml:ro,z']
  c:
    <<: *node
    environment: { <<: *environment, LOCKSTEP_NODE: c }
    ports: ['127.0.0.1:61633:61713', '127.0.0.1:61634:61714', '127.0.0.1:8163:8161']
    volumes: ['data-c:/var/lib/lockstep', './nodes/c.yaml:/etc/lockstep/lockstep.yaml:ro,z']

# Compose reads a name of one letter as a drive of Windows.
volumes: { data-a: {}, data-b: {}, data-c: {} }
