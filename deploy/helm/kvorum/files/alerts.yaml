# Alert rules for Prometheus' rule_files and for the chart's PrometheusRule. The runbook of each says what to
# do.
groups:
  - name: kvorum
    rules:
      # Pods that are gone have no series "up", and other jobs have one too. So it looks for metrics that have ended.
      - alert: KvorumAllNodesDown
        expr: >-
          (count by (namespace, job) (last_over_time(kvorum_node_ready[1d]))
          or max by (namespace, job) (up{job=~"kvorum|.*kvorum-peers"}) == 0)
          unless count by (namespace, job) (kvorum_node_ready)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: No node of the cluster answers.
          runbook: docs/operations.md#4-no-quorum
      - alert: KvorumNoCluster
        expr: kvorum_health_warning{code="NO_CLUSTER"} == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} finds no cluster; its /readyz has the reason."
          runbook: docs/operations.md#1-nodes-find-no-cluster
      - alert: KvorumHealthWarning
        expr: max by (namespace, job, code) (kvorum_health_warning{own_alert=""}) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: kvorum health reports {{ $labels.code }}, and says what to do.
          runbook: docs/warnings.md#warnings
      - alert: KvorumNoQuorum
        expr: max by (namespace, job, shard) (kvorum_shard_has_leader) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Shard {{ $labels.shard }} has no leader, so writes fail.
          runbook: docs/operations.md#4-no-quorum
      - alert: KvorumKeyspaceDown
        expr: max by (namespace, job, keyspace) (kvorum_keyspace_has_majority) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The keyspace {{ $labels.keyspace }} has no majority of its replicas, or waits for its backup.
          runbook: docs/keyspaces.md#when-nodes-fail
      # Longer than deadNodeGraceMs, after which the cluster replaces the replicas of a dead node by itself.
      - alert: KvorumReplicasMissing
        expr: count by (namespace, job) (min by (namespace, job, keyspace) (kvorum_keyspace_missing_replicas) > 0)
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "Keyspaces with fewer replicas than they should have: {{ $value }}. kvorum health names them."
          runbook: docs/keyspaces.md#when-nodes-fail
      - alert: KvorumCorruptReplica
        expr: kvorum_shard_corrupt == 1
        labels: { severity: critical }
        annotations:
          summary: The copy of shard {{ $labels.shard }} on {{ $labels.instance }} is corrupt, and no longer served.
          runbook: docs/operations.md#9-a-damaged-or-corrupt-copy
      - alert: KvorumNodeNotReady
        expr: kvorum_node_ready == 0 unless on (namespace, job, instance) kvorum_health_warning{code="NO_CLUSTER"} == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is not ready; its /readyz has the reason."
          runbook: docs/operations.md#2-a-node-is-not-ready
      - alert: KvorumNodeMissing
        expr: max by (namespace, job) (kvorum_node_members) > count by (namespace, job) (kvorum_node_members)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Some of the {{ $value }} nodes of the cluster do not answer.
          runbook: docs/operations.md#3-a-node-is-gone
      - alert: KvorumBehind
        expr: kvorum_shard_commit_index - kvorum_shard_applied_index > 10000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} entries behind in the log of shard {{ $labels.shard }}."
          runbook: docs/operations.md#6-slow
      - alert: KvorumSlowDisk
        expr: histogram_quantile(0.99, rate(kvorum_wal_sync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "1% of the log syncs of {{ $labels.instance }} take {{ $value | humanizeDuration }} or more: check its disk and CPU."
          runbook: docs/operations.md#6-slow
      - alert: KvorumOverloaded
        # The counter shows a burst between two scrapes, and the warning an overload while refusals are off.
        expr: sum by (namespace, job) (increase(kvorum_refused_calls_total[5m])) > 0 or max by (namespace, job) (kvorum_health_warning{code="OVERLOADED"}) == 1
        labels: { severity: warning }
        annotations:
          summary: More calls have arrived than a node can serve. Send fewer at once, or give the nodes more CPU.
          runbook: docs/operations.md#16-overload
      - alert: KvorumBusyLoop
        expr: kvorum_process_event_loop_delay_seconds{quantile="0.99"} > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The event loop of {{ $labels.instance }} is blocked for {{ $value | humanizeDuration }} at a time.
          runbook: docs/operations.md#6-slow
      - alert: KvorumLeaderChanges
        # Five for each shard of the node.
        expr: >-
          increase(kvorum_shard_leader_changes_total[15m])
          > on (namespace, job, instance) 5 * count by (namespace, job, instance) (kvorum_shard_term)
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} saw {{ $value | humanize }} leader changes in 15 minutes."
          runbook: docs/operations.md#7-the-leader-changes-all-the-time
      - alert: KvorumFailedWrites
        expr: rate(kvorum_shard_failed_proposals_total[5m]) > 0.05 * rate(kvorum_shard_proposals_total[5m])
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: More than 5 % of the writes on {{ $labels.instance }} fail.
          runbook: docs/operations.md#8-writes-fail
      - alert: KvorumMemoryAlmostFull
        expr: kvorum_memory_used_bytes{part="data"} >= 0.8 * kvorum_memory_limit_bytes{part="data"}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The memory for keys on {{ $labels.instance }} is almost full. At the limit, writes are refused.
          runbook: docs/memory.md#when-the-memory-is-full
      - alert: KvorumCertificateEnds
        expr: kvorum_certificate_expiry_timestamp_seconds - time() < 14 * 24 * 3600
        labels: { severity: warning }
        annotations:
          summary: The certificate for the {{ $labels.port }} port of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.
          runbook: docs/operations.md#10-certificates-have-expired
      - alert: KvorumBackupOverdue
        expr: kvorum_backup_overdue == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The scheduled backup of {{ $labels.instance }} is overdue.
          runbook: docs/operations.md#11-a-backup-is-overdue
      # Queues have metrics only with the option queueMetrics. They pause for half a minute when another node takes over,
      # so these rules look back for the last value.
      - alert: KvorumQueueBacklog
        expr: >-
          max by (namespace, job, keyspace, prefix, queue) (last_over_time(kvorum_queue_oldest_waiting_seconds[2m])) > 300
          unless max by (namespace, job, keyspace, prefix, queue) (last_over_time(kvorum_queue_paused[2m])) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A job has waited for {{ $value | humanizeDuration }} in the queue {{ $labels.prefix }}{{ $labels.queue }} of {{ $labels.keyspace }}.
          description: >-
            Start more workers if all are busy. If some are idle, the jobs may wait behind the first job of their group,
            which hangs or is in a backoff. Find it with `kvorum queue show`, then cancel it or run it now.
          runbook: docs/queues.md#alerting
      - alert: KvorumQueueDeadLetters
        # The count has risen within 15 minutes: above the last one of any node, or above 0 for a new queue.
        expr: >-
          max_over_time((
          max by (namespace, job, keyspace, prefix, queue) (kvorum_queue_jobs{state="dead"})
          > (last_over_time((max by (namespace, job, keyspace, prefix, queue) (kvorum_queue_jobs{state="dead"}))[6h:30s] offset 30s)
          or 0 * max by (namespace, job, keyspace, prefix, queue) (kvorum_queue_jobs{state="dead"}))
          )[15m:30s])
          unless last_over_time((max by (namespace, job, keyspace, prefix, queue) (kvorum_queue_jobs{state="dead"}))[15m:30s]) == 0
        labels: { severity: warning }
        annotations:
          summary: The queue {{ $labels.prefix }}{{ $labels.queue }} of {{ $labels.keyspace }} has new dead letters.
          runbook: docs/queues.md#alerting
      - alert: KvorumQueuesLeftOut
        # Also if no node reports, because the one whose turn it is lacks the option.
        expr: >-
          max by (namespace, job, keyspace, prefix, reason) (last_over_time(kvorum_queue_left_out[2m])) > 0
          or (max by (namespace, job) (kvorum_queue_sources) unless on (namespace, job) last_over_time(kvorum_queue_left_out[2m]))
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ if $labels.reason }}Queues of {{ $labels.keyspace }} have no metrics: {{ $value }} ({{ $labels.reason }}).{{ else }}No node reports queues; set queueMetrics on all nodes.{{ end }}"
          runbook: docs/queues.md#alerting
