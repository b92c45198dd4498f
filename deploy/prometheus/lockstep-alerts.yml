# Alert rules for Prometheus 2.42 or newer. lockstep_alarms contains the problems that a node detects itself; the other rules
# detect the rest. `unless` leaves out an alert whose cause has another one.
groups:
  - name: lockstep
    rules:
      # The nodes: the targets of jobs with such a name, and those that have had metrics of Lockstep within a day.
      - record: lockstep:up
        expr: up{job=~"lockstep.*"} or up and on (namespace, job, instance) last_over_time(lockstep_term[1d])
      - alert: LockstepNodeDown
        expr: lockstep:up == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} does not answer'
          description: 'Start the node, or find out why its admin port cannot be reached. The broker works as long as a majority of its members runs.'
      - alert: LockstepNodesMissing
        # Service discovery removes the targets of pods that are gone, and the other alerts end with their series.
        expr: absent(lockstep:up)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Prometheus knows no node of Lockstep'
          description: 'All pods are gone, or no job has a name that begins with `lockstep`.'
      - alert: LockstepBrokerMissing
        # The same for one of several brokers, which Prometheus remembers for a day.
        expr: group by (namespace, job) (last_over_time(lockstep:up[1d])) unless group by (namespace, job) (lockstep:up) and on () lockstep:up
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Prometheus knows no node of broker {{ $labels.job }}'
          description: 'All pods of the broker are gone. If you have removed the broker, silence this alert for a day.'
      - alert: LockstepNoMaster
        # `lockstep:up` counts as no master if all nodes are down. The namespace separates brokers on Kubernetes.
        expr: sum by (namespace, job) (lockstep_role{role="master"} or 0 * lockstep:up) == 0
        for: 30s
        labels: { severity: critical, code: no-majority }
        annotations:
          summary: 'broker {{ $labels.job }} has no master'
          description: 'No message is acknowledged or delivered, or Prometheus can reach no node. `lockstep status` shows which members are missing.'
      # Most alarms move with the master, and a new one takes a minute or two to find them again. So these alerts name no node, and
      # keep firing for that time.
      - alert: LockstepAlarmCritical
        expr: >-
          sum by (namespace, job, code) (lockstep_alarms{severity="critical"}) > 0
          unless on (namespace, job, code)
          (lockstep_alarms{code="no-majority"} unless on (namespace, job) lockstep_role{role="master"} == 1)
        for: 1m
        keep_firing_for: 3m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.job }}: {{ $labels.code }}'
          description: '`lockstep alarms` shows the node, the reason and the remedy.'
      - alert: LockstepAlarm
        expr: >-
          sum by (namespace, job, code) (lockstep_alarms{severity="warning"}) > 0
          unless on (namespace, job, code) (
            lockstep_destination_alarms
            or lockstep_alarms{severity="critical"}
            or (lockstep_alarms{code="member-down"} and on (namespace, job) lockstep:up == 0)
            or (lockstep_alarms{code="disk-filling"} and on (namespace, job) lockstep_alarms{code=~"disk-full|store-full"})
          )
        for: 5m
        keep_firing_for: 3m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }}: {{ $labels.code }}'
          description: '`lockstep alarms` shows the node, the reason and the remedy.'
      - alert: LockstepMessagesStuck
        # The node has already waited. The policy `alarmAfter` of a destination says how long.
        expr: >-
          max by (namespace, job, host, destination, code) (lockstep_destination_alarms) > 0
          unless on (namespace, job, code) lockstep_alarms{severity="critical"}
        for: 1m
        keep_firing_for: 3m
        labels: { severity: warning }
        annotations:
          summary: 'messages of {{ $labels.destination }} in {{ $labels.job }} do not move: {{ $labels.code }}'
          description: '`lockstep alarms` names the client or the limit, and the remedy.'
      - alert: LockstepDeliveriesFailing
        # Unlike a rate, these gauges last through the back-off. A new master has them from the next failure on.
        expr: >-
          max by (namespace, job, host, queue) (
            lockstep_queue_recent_failure_ratio > 0.5 and lockstep_queue_recent_failures >= 10 and lockstep_queue_messages > 0
          )
        for: 2m
        keep_firing_for: 3m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value | humanizePercentage }} of the deliveries of {{ $labels.queue }} in {{ $labels.job }} fail'
          description: 'Look for the error in the logs of the consumers. `lockstep explain QUEUE` shows when the next retry is due.'
      - alert: LockstepJournalFilling
        expr: >-
          max by (namespace, job) (lockstep_journal_live_bytes / ignoring (limit) lockstep_journal_limit_bytes{limit="hard"}) > 0.8
          unless on (namespace, job) lockstep_alarms{code=~"disk-filling|disk-full|store-full"}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'waiting messages take {{ $value | humanizePercentage }} of the journal of {{ $labels.job }}'
          description: 'SENDs are refused at journal.hardLimitBytes. `lockstep queues` shows the size of each queue.'
      - alert: LockstepSendsRefused
        # Each limit of space refuses with the reason store-full, and has an alarm of its own.
        expr: >-
          sum by (namespace, job, reason) (rate(lockstep_sends_refused_total[5m])) > 0
          unless on (namespace, job, reason) (
            label_replace(lockstep_alarms, "reason", "$1", "code", "(.*)")
            or label_replace(lockstep_alarms{severity="critical"}, "reason", "store-full", "code", ".*-full")
          )
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} refuses messages: {{ $labels.reason }}'
          description: '`lockstep explain QUEUE` names the reason.'
      # All nodes report the same counts. A series begins with the first such message, so a missing one counts as 0.
      # Leave out the queues that are meant to lose messages, as streams and the retained messages of topics are.
      - alert: LockstepMessagesDestroyed
        expr: >-
          (
            max by (namespace, job, host, queue, reason) (lockstep_queue_left_total{reason=~"expired|displaced|dropped|lost",queue!~"/retained/.*"})
            - (max by (namespace, job, host, queue, reason) (lockstep_queue_left_total offset 10m) or max by (namespace, job, host, queue, reason) (lockstep_queue_left_total) * 0)
            > 0
          )
          and on (namespace, job, reason)
          max by (namespace, job, reason) (lockstep_messages_left_total) > max by (namespace, job, reason) (lockstep_messages_left_total offset 10m)
          unless on (namespace, job, host, queue, reason)
          (lockstep_queue_left_total{reason=~"expired|displaced"} and on (namespace, job, host, queue) last_over_time(lockstep_queue_stream[10m]))
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.queue }} of {{ $labels.job }} has destroyed {{ $value }} messages: {{ $labels.reason }}'
          description: '`lockstep explain QUEUE` names the causes.'
      - alert: LockstepTopicMessagesMissed
        expr: sum by (job, instance, reason) (increase(lockstep_messages_missed_total[10m])) > 0
        labels: { severity: warning }
        annotations:
          summary: 'subscribers at {{ $labels.instance }} miss topic messages: {{ $labels.reason }}'
          description: '`lockstep topics --missed` names the topics and the causes.'
      - alert: LockstepFailedLogins
        expr: rate(lockstep_failed_logins_total[5m]) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'many logins fail at {{ $labels.instance }}'
          description: "A client has an outdated passcode, or somebody guesses passcodes. The audit trail in the node's log names the users and addresses."
      - alert: LockstepReceiptsSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(lockstep_receipt_seconds_bucket[5m]))) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'producers at {{ $labels.instance }} wait {{ $value | humanizeDuration }} for receipts'
          description: 'A receipt waits for the disks of a majority of the members, and for the network between them. Compare lockstep_fsync_seconds and lockstep_replication_seconds.'
      - alert: LockstepDiskSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(lockstep_fsync_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'the disk of {{ $labels.instance }} takes {{ $value | humanizeDuration }} for a write'
          description: 'Give the data directory a faster disk, or one that no other program uses.'
      - alert: LockstepReplicationSlow
        expr: histogram_quantile(0.99, sum by (namespace, job, member, le) (rate(lockstep_replication_seconds_bucket[5m]))) > 5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'member {{ $labels.member }} of {{ $labels.job }} is {{ $value | humanizeDuration }} behind the master'
          description: 'Compare its disk, CPU time and network with those of the other members.'
      - alert: LockstepProcessBusy
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(lockstep_event_loop_delay_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'the process of {{ $labels.instance }} is {{ $value | humanizeDuration }} late'
          description: 'The node lacks CPU time: distribute the clients over the nodes, or use a faster machine. nodejs_gc_duration_seconds shows the share of garbage collection.'
