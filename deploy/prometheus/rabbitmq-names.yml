# Recording rules that give Lockstep's figures the names of RabbitMQ's metrics, from the master of each broker.
groups:
  - name: lockstep-rabbitmq-names
    rules:
      - record: rabbitmq_queue_messages
        expr: >-
          label_replace((lockstep_queue_messages) and on (job, instance) lockstep_role{role="master"} == 1,
          "queue", "$1", "queue", "/queue/(.*)")
        labels: { vhost: / }
      - record: rabbitmq_queue_messages_unacked
        expr: >-
          label_replace((lockstep_queue_unsettled) and on (job, instance) lockstep_role{role="master"} == 1,
          "queue", "$1", "queue", "/queue/(.*)")
        labels: { vhost: / }
      # Streams, and nodes before 0.8.0, have no lockstep_queue_delayed.
      - record: rabbitmq_queue_messages_ready
        expr: >-
          label_replace((lockstep_queue_messages - lockstep_queue_unsettled - (lockstep_queue_delayed or 0 * lockstep_queue_messages))
          and on (job, instance) lockstep_role{role="master"} == 1,
          "queue", "$1", "queue", "/queue/(.*)")
        labels: { vhost: / }
      - record: rabbitmq_queue_consumers
        expr: >-
          label_replace((lockstep_queue_consumers) and on (job, instance) lockstep_role{role="master"} == 1,
          "queue", "$1", "queue", "/queue/(.*)")
        labels: { vhost: / }
      - record: rabbitmq_queue_messages_bytes
        expr: >-
          label_replace((lockstep_queue_bytes) and on (job, instance) lockstep_role{role="master"} == 1,
          "queue", "$1", "queue", "/queue/(.*)")
        labels: { vhost: / }
