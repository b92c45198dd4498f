# Recording rules that give Lockstep's figures the names from the JMX exporter's example for ActiveMQ.
groups:
  - name: lockstep-activemq-names
    rules:
      - record: activemq_queue_queue_size
        expr: >-
          max without (queue) (label_replace(lockstep_queue_messages and on (job, instance) lockstep_role{role="master"} == 1,
          "destination", "$2", "queue", "(/queue/)?(.*)"))
      - record: activemq_queue_consumer_count
        expr: >-
          max without (queue) (label_replace(lockstep_queue_consumers and on (job, instance) lockstep_role{role="master"} == 1,
          "destination", "$2", "queue", "(/queue/)?(.*)"))
      - record: activemq_queue_in_flight_count
        expr: >-
          max without (queue) (label_replace(lockstep_queue_unsettled and on (job, instance) lockstep_role{role="master"} == 1,
          "destination", "$2", "queue", "(/queue/)?(.*)"))
      - record: activemq_topic_consumer_count
        expr: >-
          sum by (job, destination) (label_replace(lockstep_topic_consumers, "destination", "$2", "topic", "(/topic/)?(.*)"))
      - record: activemq_message_total
        expr: lockstep_messages and on (job, instance) lockstep_role{role="master"} == 1
      - record: activemq_connections
        expr: lockstep_connections
      - record: activemq_consumer_total
        expr: lockstep_clients_subscriptions
      - record: activemq_enqueue_total
        expr: lockstep_messages_received_total
