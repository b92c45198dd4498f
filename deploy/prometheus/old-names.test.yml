# promtool test rules old-names.test.yml
rule_files: [rabbitmq-names.yml, activemq-names.yml]
tests:
  - name: node a is the master, and b is a slave
    input_series:
      - { series: 'lockstep_role{job="j",instance="a",role="master"}', values: '1' }
      - { series: 'lockstep_role{job="j",instance="b",role="master"}', values: '0' }
      - { series: 'lockstep_queue_messages{job="j",instance="a",queue="/queue/orders"}', values: '7' }
      - { series: 'lockstep_queue_messages{job="j",instance="b",queue="/queue/orders"}', values: '6' }
      - { series: 'lockstep_queue_unsettled{job="j",instance="a",queue="/queue/orders"}', values: '2' }
      - { series: 'lockstep_queue_unsettled{job="j",instance="b",queue="/queue/orders"}', values: '0' }
      - { series: 'lockstep_queue_consumers{job="j",instance="a",queue="/queue/orders"}', values: '3' }
      - { series: 'lockstep_queue_consumers{job="j",instance="b",queue="/queue/orders"}', values: '0' }
      - { series: 'lockstep_queue_bytes{job="j",instance="a",queue="/queue/orders"}', values: '700' }
      - { series: 'lockstep_queue_bytes{job="j",instance="b",queue="/queue/orders"}', values: '600' }
      - { series: 'lockstep_topic_consumers{job="j",instance="a",topic="/topic/news"}', values: '1' }
      - { series: 'lockstep_topic_consumers{job="j",instance="b",topic="/topic/news"}', values: '4' }
      - { series: 'lockstep_messages{job="j",instance="a"}', values: '9' }
      - { series: 'lockstep_messages{job="j",instance="b"}', values: '8' }
      - { series: 'lockstep_connections{job="j",instance="a"}', values: '10' }
      - { series: 'lockstep_connections{job="j",instance="b"}', values: '11' }
      - { series: 'lockstep_clients_subscriptions{job="j",instance="a"}', values: '12' }
      - { series: 'lockstep_clients_subscriptions{job="j",instance="b"}', values: '13' }
      - { series: 'lockstep_messages_received_total{job="j",instance="a"}', values: '14' }
      - { series: 'lockstep_messages_received_total{job="j",instance="b"}', values: '15' }
    promql_expr_test:
      - expr: rabbitmq_queue_messages
        exp_samples:
          - { labels: 'rabbitmq_queue_messages{job="j",instance="a",queue="orders",vhost="/"}', value: 7 }
      - expr: rabbitmq_queue_messages_unacked
        exp_samples:
          - { labels: 'rabbitmq_queue_messages_unacked{job="j",instance="a",queue="orders",vhost="/"}', value: 2 }
      - expr: rabbitmq_queue_messages_ready
        exp_samples:
          - { labels: 'rabbitmq_queue_messages_ready{job="j",instance="a",queue="orders",vhost="/"}', value: 5 }
      - expr: rabbitmq_queue_consumers
        exp_samples:
          - { labels: 'rabbitmq_queue_consumers{job="j",instance="a",queue="orders",vhost="/"}', value: 3 }
      - expr: rabbitmq_queue_messages_bytes
        exp_samples:
          - { labels: 'rabbitmq_queue_messages_bytes{job="j",instance="a",queue="orders",vhost="/"}', value: 700 }
      - expr: activemq_queue_queue_size
        exp_samples:
          - { labels: 'activemq_queue_queue_size{job="j",instance="a",destination="orders"}', value: 7 }
      - expr: activemq_queue_consumer_count
        exp_samples:
          - { labels: 'activemq_queue_consumer_count{job="j",instance="a",destination="orders"}', value: 3 }
      - expr: activemq_queue_in_flight_count
        exp_samples:
          - { labels: 'activemq_queue_in_flight_count{job="j",instance="a",destination="orders"}', value: 2 }
      - expr: activemq_topic_consumer_count
        exp_samples:
          - { labels: 'activemq_topic_consumer_count{job="j",destination="news"}', value: 5 }
      - expr: activemq_message_total
        exp_samples:
          - { labels: 'activemq_message_total{job="j",instance="a"}', value: 9 }
      - expr: activemq_connections
        exp_samples:
          - { labels: 'activemq_connections{job="j",instance="a"}', value: 10 }
          - { labels: 'activemq_connections{job="j",instance="b"}', value: 11 }
      - expr: activemq_consumer_total
        exp_samples:
          - { labels: 'activemq_consumer_total{job="j",instance="a"}', value: 12 }
          - { labels: 'activemq_consumer_total{job="j",instance="b"}', value: 13 }
      - expr: activemq_enqueue_total
        exp_samples:
          - { labels: 'activemq_enqueue_total{job="j",instance="a"}', value: 14 }
          - { labels: 'activemq_enqueue_total{job="j",instance="b"}', value: 15 }

  - name: delayed messages are not ready
    input_series:
      - { series: 'lockstep_role{job="j",instance="a",role="master"}', values: '1' }
      - { series: 'lockstep_queue_messages{job="j",instance="a",queue="/queue/jobs"}', values: '509' }
      - { series: 'lockstep_queue_unsettled{job="j",instance="a",queue="/queue/jobs"}', values: '2' }
      - { series: 'lockstep_queue_delayed{job="j",instance="a",queue="/queue/jobs"}', values: '500' }
    promql_expr_test:
      - expr: rabbitmq_queue_messages_ready
        exp_samples:
          - { labels: 'rabbitmq_queue_messages_ready{job="j",instance="a",queue="jobs",vhost="/"}', value: 7 }
