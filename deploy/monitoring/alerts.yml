# Prometheus alert rules for Kvorum. docs/operations/troubleshooting.md has a runbook for each.
#
# The label `job` identifies a cluster, so every aggregation and every join keeps it.
# Test changes with: promtool test rules alerts.test.yml
groups:
  - name: kvorum-availability
    rules:
      - alert: KvorumClusterDown
        expr: max by (job) (up{job=~".*kvorum.*"}) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'No server of {{ $labels.job }} can be scraped.'
          runbook_url: docs/operations/troubleshooting.md#kvorumclusterdown

      - alert: KvorumNodeDown
        expr: up{job=~".*kvorum.*"} == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} cannot be scraped.'
          runbook_url: docs/operations/troubleshooting.md#kvorumnodedown

      # A removed node that still runs keeps exporting its former peers, so only members count.
      - alert: KvorumNodeSuspected
        expr: avg by (job, peer) (kvorum_peer_suspected and on (job, instance) kvorum_node_state{state="member"} == 1) > 0.5
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'Most nodes of {{ $labels.job }} get no answer from {{ $labels.peer }}.'
          runbook_url: docs/operations/troubleshooting.md#kvorumnodesuspected

      - alert: KvorumNodeRestarting
        expr: changes(kvorum_node_start_time_seconds[15m]) >= 3
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} restarted at least 3 times in 15 minutes.'
          runbook_url: docs/operations/troubleshooting.md#kvorumnoderestarting

      - alert: KvorumMemoryShort
        expr: avg_over_time(kvorum_memory_pressure[10m]) > 0.5
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} has been short of memory for much of 10 minutes.'
          runbook_url: docs/operations/troubleshooting.md#kvorummemoryshort

      # One node that is cut off sees no leader either, so all members must agree. "other" stands for different groups on
      # each node, so there one node is enough.
      - alert: KvorumGroupWithoutLeader
        expr: |
          max by (job, group) (kvorum_group_has_leader{group!="other"}) == 0
          or
          min by (job, group) (kvorum_group_has_leader{group="other"}) == 0
        for: 10s
        labels:
          severity: critical
        annotations:
          summary: 'Group {{ $labels.group }} of {{ $labels.job }} has no leader.'
          runbook_url: docs/operations/troubleshooting.md#kvorumgroupwithoutleader

      # No metric has the size of a group, so its recent peak of live members stands in. Two live members never tolerate a
      # failure. The last line keeps the alert quiet when a group is small on purpose.
      - alert: KvorumQuorumAtRisk
        expr: |
          count by (job) (
            max by (job, group) (kvorum_group_members_live)
            <= clamp_min(floor(max by (job, group) (max_over_time(kvorum_group_members_live[6h])) / 2) + 1, 2)
          )
          and on (job) max by (job) (kvorum_peer_suspected) == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'Groups of {{ $labels.job }} cannot tolerate another failure.'
          runbook_url: docs/operations/troubleshooting.md#kvorumquorumatrisk

      - alert: KvorumReplicasMissing
        expr: |
          count by (job) (
            max by (job, group) (kvorum_group_members_live)
            < max by (job, group) (max_over_time(kvorum_group_members_live[6h]))
          )
          and on (job) max by (job) (kvorum_peer_suspected) == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'Groups of {{ $labels.job }} have lacked a member for 15 minutes.'
          runbook_url: docs/operations/troubleshooting.md#kvorumreplicasmissing

      - alert: KvorumNodeDeclaredDead
        expr: max by (job) (increase(kvorum_nodes_declared_dead_total[30m])) > 0
        labels:
          severity: warning
        annotations:
          summary: 'Self-healing of {{ $labels.job }} is replacing a dead node.'
          runbook_url: docs/operations/troubleshooting.md#kvorumnodedeclareddead

      # The offset is a lower bound, so a slow link or a paused process does not raise it.
      - alert: KvorumClockSkew
        expr: avg by (job, peer) (abs(kvorum_peer_clock_offset_seconds) > bool 1) > 0.5
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'The clock of {{ $labels.peer }} of {{ $labels.job }} is more than 1 s away from most other nodes.'
          runbook_url: docs/operations/troubleshooting.md#kvorumclockskew

  - name: kvorum-replication
    rules:
      # Nodes are scraped at different moments, so a replica is compared with what its group had decided two minutes earlier.
      - alert: KvorumReplicaLagging
        expr: |
          max by (job, instance) (
            max by (job, group) (kvorum_group_decided_index{group!="other"} offset 2m)
            - on (job, group) group_right ()
            (kvorum_group_decided_index - kvorum_group_replica_lag_entries)
          ) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} is more than 2 minutes behind its groups.'
          runbook_url: docs/operations/troubleshooting.md#kvorumreplicalagging

      # kvorum_leader_changes_total adds up all groups of a node, so a single restart would exceed a fixed threshold.
      - alert: KvorumFrequentLeaderChanges
        expr: max by (job) (changes(kvorum_ballot_number{group!="other"}[15m])) >= 4
        labels:
          severity: warning
        annotations:
          summary: 'A group of {{ $labels.job }} changed its leader at least 4 times in 15 minutes.'
          runbook_url: docs/operations/troubleshooting.md#kvorumfrequentleaderchanges

      # A removed node may have missed the end of its own removal.
      - alert: KvorumMoveStalled
        expr: |
          max by (job) (kvorum_moves unless on (job, instance) kvorum_node_state{state="member"} == 0) > 0
          unless sum by (job) (rate(kvorum_moves_completed_total[2m])) > 0
          unless sum by (job) (rate(kvorum_snapshot_bytes_total{direction="received"}[2m])) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'A membership change of {{ $labels.job }} has made no progress for 10 minutes.'
          runbook_url: docs/operations/troubleshooting.md#kvorummovestalled

  - name: kvorum-storage
    rules:
      - alert: KvorumSlowFsync
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(kvorum_log_sync_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The 99th percentile of WAL writes on {{ $labels.instance }} of {{ $labels.job }} is above 100 ms.'
          runbook_url: docs/operations/troubleshooting.md#kvorumslowfsync

      - alert: KvorumDiskSlow
        expr: kvorum_disk_slow == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'The disk of {{ $labels.instance }} of {{ $labels.job }} is stalled, or much slower than most others.'
          runbook_url: docs/operations/troubleshooting.md#kvorumdiskslow

      # Writes are refused at the reserve, and a missing reserve counts as 0. The second condition ignores a single large drop, such as
      # a received snapshot, once it is over.
      - alert: KvorumDiskFillingUp
        expr: |
          predict_linear(kvorum_disk_free_bytes[1h], 4 * 3600) < (kvorum_disk_reserve_bytes or 0 * kvorum_disk_free_bytes)
          and
          predict_linear(kvorum_disk_free_bytes[15m], 4 * 3600) < (kvorum_disk_reserve_bytes or 0 * kvorum_disk_free_bytes)
        for: 20m
        labels:
          severity: warning
        annotations:
          summary: 'The disk of {{ $labels.instance }} of {{ $labels.job }} will be full within 4 hours.'
          runbook_url: docs/operations/troubleshooting.md#kvorumdiskfillingup

      # Covers a disk that fills in steps, or too fast for the alert above. A single drop leaves the window before the alert fires.
      - alert: KvorumDiskNearlyLow
        expr: |
          (
            kvorum_disk_free_bytes < 2 * kvorum_disk_reserve_bytes
            or
            predict_linear(kvorum_disk_free_bytes[2m], 1800) < kvorum_disk_reserve_bytes
          )
          unless kvorum_disk_low == 1
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: 'The disk of {{ $labels.instance }} of {{ $labels.job }} is about to reach its reserve.'
          runbook_url: docs/operations/troubleshooting.md#kvorumdisknearlylow

      - alert: KvorumDiskLow
        expr: kvorum_disk_low == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'The disk of {{ $labels.instance }} of {{ $labels.job }} is below its reserve, so writes may be refused.'
          runbook_url: docs/operations/troubleshooting.md#kvorumdisklow

      - alert: KvorumDiskFull
        expr: kvorum_disk_full == 1
        labels:
          severity: critical
        annotations:
          summary: 'The disk of {{ $labels.instance }} of {{ $labels.job }} is full.'
          runbook_url: docs/operations/troubleshooting.md#kvorumdiskfull

      # A small node may find its damage and rebuild between two scrapes.
      - alert: KvorumDamagedFile
        expr: kvorum_disk_damaged == 1 or time() - (kvorum_scrub_rebuild_timestamp_seconds > 0) < 3600
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} has found a damaged file.'
          runbook_url: docs/operations/troubleshooting.md#kvorumdamagedfile

      # A replay may count a violation before the first scrape, so the alert lasts until the node restarts.
      - alert: KvorumInvariantViolated
        expr: kvorum_invariant_violations_total > 0
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} has found an inconsistency in a replica or a gateway.'
          runbook_url: docs/operations/troubleshooting.md#kvoruminvariantviolated

  - name: kvorum-clients
    rules:
      - alert: KvorumUnknownOutcomes
        expr: |
          sum by (job) (rate(kvorum_requests_total{operation!~"get|scan|ttl|lock-state|revision|open-session", outcome="unknown"}[5m]))
          > 0.001 * (sum by (job) (rate(kvorum_requests_total{operation!~"get|scan|ttl|lock-state|revision|open-session"}[5m])) >= 1)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'More than 0.1% of the writes to {{ $labels.job }} have an unknown outcome.'
          runbook_url: docs/operations/troubleshooting.md#kvorumunknownoutcomes

      # A node that is cut off keeps intents that the others have finished, so only replicas with a leader count. A folded group has
      # no series of kvorum_group_has_leader.
      - alert: KvorumIntentStuck
        expr: |
          max by (job, group, home) (
            kvorum_oldest_intent_age_seconds unless on (job, instance, group) kvorum_group_has_leader == 0
          ) > 30
        labels:
          severity: critical
        annotations:
          summary: 'Keys of group {{ $labels.group }} of {{ $labels.job }} are locked until group {{ $labels.home }} decides a transaction.'
          runbook_url: docs/operations/troubleshooting.md#kvorumintentstuck

      # The least recently used session goes first. Sessions divided by evictions per second is how long it had been idle, and after
      # 2 minutes its client is not retrying anything.
      - alert: KvorumSessionsEvicted
        expr: |
          max by (job) (
            increase(kvorum_sessions_evicted_total[10m])
            unless kvorum_sessions / rate(kvorum_sessions_evicted_total[2m]) > 120
          ) > 0
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }} evicts client sessions at its session limit.'
          runbook_url: docs/operations/troubleshooting.md#kvorumsessionsevicted

      - alert: KvorumConnectionsNearLimit
        expr: kvorum_connection_slots_used > 0.8 * kvorum_connection_slots
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} uses more than 80% of its connections.'
          runbook_url: docs/operations/troubleshooting.md#kvorumconnectionsnearlimit

      # A series begins with a token's first refusal, which increase() does not see.
      - alert: KvorumClientRefused
        expr: |
          increase(kvorum_client_refusals_total[5m]) > 0
          or (kvorum_client_refusals_total unless last_over_time(kvorum_client_refusals_total[1h] offset 5m))
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} is full, and refuses {{ $labels.resource }} to the token {{ $labels.token }}.'
          runbook_url: docs/operations/troubleshooting.md#kvorumclientrefused

      # Every node reports the use of the whole cluster. One that is cut off or removed has old figures, so most members must agree.
      - alert: KvorumQuotaNearlyFull
        expr: |
          avg by (job, prefix) (
            100 * kvorum_quota_used_bytes >= bool 80 * kvorum_quota_limit_bytes
            and on (job, instance) kvorum_node_state{state="member"} == 1
          ) > 0.5
          or
          avg by (job, prefix) (
            100 * kvorum_quota_used_keys >= bool 80 * kvorum_quota_limit_keys
            and on (job, instance) kvorum_node_state{state="member"} == 1
          ) > 0.5
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'The prefix {{ $labels.prefix }} of {{ $labels.job }} uses at least 80% of its quota.'
          runbook_url: docs/operations/troubleshooting.md#kvorumquotanearlyfull

  - name: kvorum-backups
    rules:
      # Only the leader of group 1 counts, so the range bridges its elections.
      - alert: KvorumBackupsMissed
        expr: max by (job) (max_over_time(kvorum_backups_missed[2m])) >= 2
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }} has missed at least two scheduled backups in a row.'
          runbook_url: docs/operations/troubleshooting.md#kvorumbackupsmissed

  - name: kvorum-security
    rules:
      # A short-lived certificate always has less than 30 days left, so the node says when its renewal is overdue.
      - alert: KvorumCertificateExpiring
        expr: |
          kvorum_tls_certificate_expiry_time_seconds - time() < 30 * 86400
          unless kvorum_tls_certificate_warning_time_seconds > time()
        labels:
          severity: warning
        annotations:
          summary: 'The {{ $labels.certificate }} certificate of {{ $labels.instance }} of {{ $labels.job }} has less than 30 days left.'
          runbook_url: docs/operations/troubleshooting.md#kvorumcertificateexpiring

      - alert: KvorumTokenExpiring
        expr: max by (job) (kvorum_tokens_expiring) > 0
        labels:
          severity: warning
        annotations:
          summary: 'A token that clients of {{ $labels.job }} use expires soon.'
          runbook_url: docs/operations/troubleshooting.md#kvorumtokenexpiring

      # A removed node serves no data, and may be cut off on purpose.
      - alert: KvorumTokenTableStale
        expr: kvorum_token_table_age_seconds > 60 unless on (job, instance) kvorum_node_state{state="removed"} == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} cannot refresh its tokens.'
          runbook_url: docs/operations/troubleshooting.md#kvorumtokentablestale
