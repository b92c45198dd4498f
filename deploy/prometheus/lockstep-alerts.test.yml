# promtool test rules lockstep-alerts.test.yml
rule_files: [lockstep-alerts.yml]
evaluation_interval: 15s
tests:
  - name: a dead master without a successor
    interval: 15s
    input_series:
      - { series: 'up{job="lockstep-paris",instance="a"}', values: '1x8 0x20' }
      - { series: 'up{job="lockstep-paris",instance="b"}', values: '1x28' }
      - { series: 'lockstep_role{job="lockstep-paris",instance="a",role="master"}', values: '1x8 stale' }
      - { series: 'lockstep_role{job="lockstep-paris",instance="b",role="master"}', values: '0x28' }
      - {
          series: 'lockstep_alarms{job="lockstep-paris",instance="b",code="no-majority",severity="critical"}',
          values: '_x9 1x19',
        }
    alert_rule_test:
      - { eval_time: 6m, alertname: LockstepAlarmCritical }
      - { eval_time: 2m, alertname: LockstepNodeDown }
      - { eval_time: 2m, alertname: LockstepNoMaster }
      - eval_time: 4m
        alertname: LockstepNodeDown
        exp_alerts:
          - exp_labels: { severity: warning, job: lockstep-paris, instance: a }
            exp_annotations:
              summary: 'a does not answer'
              description: 'Start the node, or find out why its admin port cannot be reached. The broker works as long as a majority of its members runs.'
      - eval_time: 4m
        alertname: LockstepNoMaster
        exp_alerts:
          - exp_labels: { severity: critical, job: lockstep-paris, code: no-majority }
            exp_annotations:
              summary: 'broker lockstep-paris has no master'
              description: 'No message is acknowledged or delivered, or Prometheus can reach no node. `lockstep status` shows which members are missing.'

  - name: the loss of all nodes of one of two brokers
    interval: 15s
    input_series:
      - { series: 'up{namespace="north",job="lockstep-nodes",instance="a"}', values: '1x8 0x20' }
      - {
          series: 'lockstep_role{namespace="north",job="lockstep-nodes",instance="a",role="master"}',
          values: '1x8 stale',
        }
      - { series: 'up{namespace="south",job="lockstep-nodes",instance="b"}', values: '1x28' }
      - { series: 'lockstep_role{namespace="south",job="lockstep-nodes",instance="b",role="master"}', values: '1x28' }
    alert_rule_test:
      - { eval_time: 2m, alertname: LockstepNoMaster }
      - eval_time: 4m
        alertname: LockstepNoMaster
        exp_alerts:
          - exp_labels: { severity: critical, namespace: north, job: lockstep-nodes, code: no-majority }
            exp_annotations:
              summary: 'broker lockstep-nodes has no master'
              description: 'No message is acknowledged or delivered, or Prometheus can reach no node. `lockstep status` shows which members are missing.'

  - name: the pods of two brokers are gone, one broker after the other
    interval: 15s
    input_series:
      - { series: 'up{namespace="north",job="lockstep-nodes",instance="a"}', values: '1x8 stale' }
      - { series: 'up{namespace="south",job="lockstep-nodes",instance="b"}', values: '1x20 stale' }
    alert_rule_test:
      - { eval_time: 2m, alertname: LockstepBrokerMissing }
      - { eval_time: 4m, alertname: LockstepNodesMissing }
      - eval_time: 4m
        alertname: LockstepBrokerMissing
        exp_alerts:
          - exp_labels: { severity: critical, namespace: north, job: lockstep-nodes }
            exp_annotations:
              summary: 'Prometheus knows no node of broker lockstep-nodes'
              description: 'All pods of the broker are gone. If you have removed the broker, silence this alert for a day.'
      - { eval_time: 8m, alertname: LockstepBrokerMissing }
      - eval_time: 8m
        alertname: LockstepNodesMissing
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: 'Prometheus knows no node of Lockstep'
              description: 'All pods are gone, or no job has a name that begins with `lockstep`.'

  - name: alarms of a node, and refused messages
    interval: 15s
    input_series:
      - {
          series: 'lockstep_alarms{job="lockstep-paris",instance="a",code="disk-full",severity="critical"}',
          values: '1x40',
        }
      - {
          series: 'lockstep_alarms{job="lockstep-paris",instance="a",code="link-down",severity="warning"}',
          values: '1x8 stale',
        }
      - {
          series: 'lockstep_sends_refused_total{job="lockstep-paris",instance="a",reason="store-full"}',
          values: '0+3x40',
        }
      - {
          series: 'lockstep_sends_refused_total{job="lockstep-paris",instance="a",reason="too-large"}',
          values: '0+3x40',
        }
      - { series: 'lockstep_failed_logins_total{job="lockstep-paris",instance="a"}', values: '0+3x40' }
    alert_rule_test:
      - eval_time: 2m
        alertname: LockstepAlarmCritical
        exp_alerts:
          - exp_labels: { severity: critical, job: lockstep-paris, code: disk-full }
            exp_annotations:
              summary: 'lockstep-paris: disk-full'
              description: '`lockstep alarms` shows the node, the reason and the remedy.'
      - { eval_time: 10m, alertname: LockstepAlarm } # it ended within five minutes
      - eval_time: 10m
        alertname: LockstepSendsRefused
        exp_alerts:
          - exp_labels: { severity: warning, job: lockstep-paris, reason: too-large } # the full disk has its alert
            exp_annotations:
              summary: 'lockstep-paris refuses messages: too-large'
              description: '`lockstep explain QUEUE` names the reason.'
      - { eval_time: 10m, alertname: LockstepFailedLogins } # a few typing errors are normal

  - name: slow nodes beside fast ones
    interval: 15s
    input_series:
      - { series: 'lockstep_receipt_seconds_bucket{job="lockstep-paris",instance="a",le="1"}', values: '0x80' }
      - { series: 'lockstep_receipt_seconds_bucket{job="lockstep-paris",instance="a",le="2"}', values: '0+100x80' }
      - { series: 'lockstep_receipt_seconds_bucket{job="lockstep-paris",instance="a",le="+Inf"}', values: '0+100x80' }
      - { series: 'lockstep_receipt_seconds_bucket{job="lockstep-paris",instance="b",le="1"}', values: '0+100x80' }
      - { series: 'lockstep_receipt_seconds_bucket{job="lockstep-paris",instance="b",le="+Inf"}', values: '0+100x80' }
      - { series: 'lockstep_fsync_seconds_bucket{job="lockstep-paris",instance="a",le="0.25"}', values: '0x80' }
      - { series: 'lockstep_fsync_seconds_bucket{job="lockstep-paris",instance="a",le="0.5"}', values: '0+100x80' }
      - { series: 'lockstep_fsync_seconds_bucket{job="lockstep-paris",instance="a",le="+Inf"}', values: '0+100x80' }
      - {
          series: 'lockstep_replication_seconds_bucket{job="lockstep-paris",instance="a",member="c",le="5"}',
          values: '0x80',
        }
      - {
          series: 'lockstep_replication_seconds_bucket{job="lockstep-paris",instance="a",member="c",le="10"}',
          values: '0+100x80',
        }
      - {
          series: 'lockstep_replication_seconds_bucket{job="lockstep-paris",instance="a",member="c",le="+Inf"}',
          values: '0+100x80',
        }
      - {
          series: 'lockstep_event_loop_delay_seconds_bucket{job="lockstep-paris",instance="a",le="0.1"}',
          values: '0x80',
        }
      - {
          series: 'lockstep_event_loop_delay_seconds_bucket{job="lockstep-paris",instance="a",le="0.2"}',
          values: '0+100x80',
        }
      - {
          series: 'lockstep_event_loop_delay_seconds_bucket{job="lockstep-paris",instance="a",le="+Inf"}',
          values: '0+100x80',
        }
    alert_rule_test:
      - eval_time: 15m
        alertname: LockstepReceiptsSlow
        exp_alerts:
          - exp_labels: { severity: warning, job: lockstep-paris, instance: a }
            exp_annotations:
              summary: 'producers at a wait 1.99s for receipts'
              description: 'A receipt waits for the disks of a majority of the members, and for the network between them. Compare lockstep_fsync_seconds and lockstep_replication_seconds.'
      - eval_time: 15m
        alertname: LockstepDiskSlow
        exp_alerts:
          - exp_labels: { severity: warning, job: lockstep-paris, instance: a }
            exp_annotations:
              summary: 'the disk of a takes 497.5ms for a write'
              description: 'Give the data directory a faster disk, or one that no other program uses.'
      - eval_time: 15m
        alertname: LockstepReplicationSlow
        exp_alerts:
          - exp_labels: { severity: warning, job: lockstep-paris, member: c }
            exp_annotations:
              summary: 'member c of lockstep-paris is 9.95s behind the master'
              description: 'Compare its disk, CPU time and network with those of the other members.'
      - eval_time: 15m
        alertname: LockstepProcessBusy
        exp_alerts:
          - exp_labels: { severity: warning, job: lockstep-paris, instance: a }
            exp_annotations:
              summary: 'the process of a is 199ms late'
              description: 'The node lacks CPU time: distribute the clients over the nodes, or use a faster machine. nodejs_gc_duration_seconds shows the share of garbage collection.'

  - name: a queue destroys its first messages, and a subscriber misses some
    interval: 1m
    input_series:
      - { series: 'lockstep_messages_left_total{job="p",instance="a",reason="displaced"}', values: '5x14 500x20' }
      - { series: 'lockstep_messages_left_total{job="p",instance="b",reason="displaced"}', values: '5x14 500x20' }
      - {
          series: 'lockstep_queue_left_total{job="p",instance="a",queue="/queue/q",reason="displaced"}',
          values: '_x15 490x20',
        }
      - {
          series: 'lockstep_queue_left_total{job="p",instance="b",queue="/queue/q",reason="displaced"}',
          values: '_x15 490x20',
        }
      - {
          series: 'lockstep_queue_left_total{job="p",instance="a",queue="/queue/old",reason="displaced"}',
          values: '5x35',
        }
      - {
          series: 'lockstep_queue_left_total{job="p",instance="a",queue="/retained/t",reason="displaced"}',
          values: '_x15 5x20',
        }
      - {
          series: 'lockstep_queue_left_total{job="p",instance="a",queue="/queue/states",reason="displaced"}',
          values: '_x15 5x20',
        }
      - { series: 'lockstep_queue_stream{job="p",instance="a",queue="/queue/states"}', values: '1x35' }
      - { series: 'lockstep_messages_missed_total{job="p",instance="a",reason="dropped"}', values: '0x14 3x20' }
    alert_rule_test:
      - { eval_time: 2m, alertname: LockstepMessagesDestroyed }
      - eval_time: 16m
        alertname: LockstepMessagesDestroyed
        exp_alerts:
          - exp_labels: { severity: warning, job: p, queue: /queue/q, reason: displaced }
            exp_annotations:
              summary: '/queue/q of p has destroyed 490 messages: displaced'
              description: '`lockstep explain QUEUE` names the causes.'
      - eval_time: 16m
        alertname: LockstepTopicMessagesMissed
        exp_alerts:
          - exp_labels: { severity: warning, job: p, instance: a, reason: dropped }
            exp_annotations:
              summary: 'subscribers at a miss topic messages: dropped'
              description: '`lockstep topics --missed` names the topics and the causes.'
      - { eval_time: 30m, alertname: LockstepMessagesDestroyed }
      - { eval_time: 30m, alertname: LockstepTopicMessagesMissed }

  - name: a stuck consumer, and a journal that fills
    interval: 15s
    input_series:
      - { series: 'lockstep_alarms{job="lockstep-paris",code="consumer-stuck",severity="warning"}', values: '1x28' }
      - {
          series: 'lockstep_destination_alarms{job="lockstep-paris",destination="/queue/a",code="consumer-stuck"}',
          values: '1x28',
        }
      - { series: 'lockstep_journal_live_bytes{job="lockstep-paris"}', values: '90x28' }
      - { series: 'lockstep_journal_limit_bytes{job="lockstep-paris",limit="soft"}', values: '50x28' }
      - { series: 'lockstep_journal_limit_bytes{job="lockstep-paris",limit="hard"}', values: '100x28' }
    alert_rule_test:
      - { eval_time: 6m, alertname: LockstepAlarm }
      - eval_time: 2m
        alertname: LockstepMessagesStuck
        exp_alerts:
          - exp_labels: { severity: warning, job: lockstep-paris, destination: /queue/a, code: consumer-stuck }
            exp_annotations:
              summary: 'messages of /queue/a in lockstep-paris do not move: consumer-stuck'
              description: '`lockstep alarms` names the client or the limit, and the remedy.'
      - eval_time: 6m
        alertname: LockstepJournalFilling
        exp_alerts:
          - exp_labels: { severity: warning, job: lockstep-paris }
            exp_annotations:
              summary: 'waiting messages take 90% of the journal of lockstep-paris'
              description: 'SENDs are refused at journal.hardLimitBytes. `lockstep queues` shows the size of each queue.'

  - name: an alarm moves to a new master, which takes 90 s to find it, and then ends
    interval: 15s
    input_series:
      - { series: 'lockstep_alarms{job="p",instance="a",code="no-consumer",severity="warning"}', values: '1x27 stale' }
      - {
          series: 'lockstep_alarms{job="p",instance="b",code="no-consumer",severity="warning"}',
          values: '_x34 1x25 stale',
        }
      - {
          series: 'lockstep_destination_alarms{job="p",instance="a",destination="/queue/a",code="no-consumer"}',
          values: '1x27 stale',
        }
      - {
          series: 'lockstep_destination_alarms{job="p",instance="b",destination="/queue/a",code="no-consumer"}',
          values: '_x34 1x25 stale',
        }
      - { series: 'lockstep_alarms{job="p",instance="a",code="link-down",severity="warning"}', values: '1x27 stale' }
      - {
          series: 'lockstep_alarms{job="p",instance="b",code="link-down",severity="warning"}',
          values: '_x34 1x25 stale',
        }
      - { series: 'up{job="p",instance="a"}', values: '1x80' }
      - { series: 'lockstep_term{job="p",instance="a"}', values: '1x80' }
      - { series: 'lockstep_role{job="p",instance="a",role="master"}', values: '1x80' }
    promql_expr_test:
      - expr: sum by (alertname, code) (count_over_time(ALERTS{alertstate="firing"}[599s]))
        eval_time: 15m
        exp_samples: # one alert for each cause, in all 40 evaluations
          - { labels: '{alertname="LockstepMessagesStuck",code="no-consumer"}', value: 40 }
          - { labels: '{alertname="LockstepAlarm",code="link-down"}', value: 40 }
      - { expr: ALERTS, eval_time: 19m }

  - name: a dead slave of a job with any name is one alert, and other targets are none
    interval: 15s
    input_series:
      - { series: 'up{job="shop-nodes",instance="a"}', values: '1x40' }
      - { series: 'up{job="shop-nodes",instance="b"}', values: '1x4 0x36' }
      - { series: 'up{job="kubernetes-nodes",instance="c"}', values: '0x40' }
      - { series: 'lockstep_term{job="shop-nodes",instance="a"}', values: '1x40' }
      - { series: 'lockstep_term{job="shop-nodes",instance="b"}', values: '1x4 stale' }
      - { series: 'lockstep_role{job="shop-nodes",instance="a",role="master"}', values: '1x40' }
      - {
          series: 'lockstep_alarms{job="shop-nodes",instance="a",code="member-down",severity="warning"}',
          values: '_x5 1x35',
        }
    promql_expr_test:
      - { expr: ALERTS, eval_time: 1m }
      - expr: count by (alertname, instance) (ALERTS)
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="LockstepNodeDown",instance="b"}', value: 1 }]

  - name: a queue whose jobs all fail is an alert, and occasional or past failures are none
    interval: 1m
    input_series:
      - { series: 'lockstep_queue_recent_failure_ratio{job="p",queue="failing"}', values: '1x9' }
      - { series: 'lockstep_queue_recent_failures{job="p",queue="failing"}', values: '2250x9' }
      - { series: 'lockstep_queue_messages{job="p",queue="failing"}', values: '2250x9' }
      - { series: 'lockstep_queue_recent_failure_ratio{job="p",queue="flaky"}', values: '0.02x9' }
      - { series: 'lockstep_queue_recent_failures{job="p",queue="flaky"}', values: '40x9' }
      - { series: 'lockstep_queue_messages{job="p",queue="flaky"}', values: '9x9' }
      - { series: 'lockstep_queue_recent_failure_ratio{job="p",queue="one-job"}', values: '1x9' }
      - { series: 'lockstep_queue_recent_failures{job="p",queue="one-job"}', values: '3x9' }
      - { series: 'lockstep_queue_messages{job="p",queue="one-job"}', values: '1x9' }
      - { series: 'lockstep_queue_recent_failure_ratio{job="p",queue="drained"}', values: '0.75x9' }
      - { series: 'lockstep_queue_recent_failures{job="p",queue="drained"}', values: '30x9' }
      - { series: 'lockstep_queue_messages{job="p",queue="drained"}', values: '0x9' }
    promql_expr_test:
      - expr: count by (queue) (ALERTS{alertname="LockstepDeliveriesFailing",alertstate="firing"})
        eval_time: 4m
        exp_samples: [{ labels: '{queue="failing"}', value: 1 }]
