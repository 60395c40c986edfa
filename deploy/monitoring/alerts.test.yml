# Unit tests of alerts.yml: promtool test rules alerts.test.yml
#
# Series have one sample per minute. Instance a1 is node n1 of the cluster kvorum-a, and so on.
rule_files:
  - alerts.yml

tests:
  # b has one server left, and the other job is not Kvorum.
  - interval: 1m
    input_series:
      - series: up{job="kvorum-a",instance="a1"}
        values: 1 0x3 1
      - series: up{job="kvorum-a",instance="a2"}
        values: 1 0x3 1
      - series: up{job="kvorum-b",instance="b1"}
        values: 0x5
      - series: up{job="kvorum-b",instance="b2"}
        values: 1x5
      - series: up{job="web",instance="w1"}
        values: 0x5
    alert_rule_test:
      - { alertname: KvorumClusterDown, eval_time: 1m, exp_alerts: [] }
      - alertname: KvorumClusterDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, job: kvorum-a }
            exp_annotations:
              summary: No server of kvorum-a can be scraped.
              runbook_url: docs/operations/troubleshooting.md#kvorumclusterdown
      - { alertname: KvorumClusterDown, eval_time: 5m, exp_alerts: [] }

  # a2 only restarts, and the other job is not Kvorum.
  - interval: 1m
    input_series:
      - series: up{job="kvorum-a",instance="a1"}
        values: 1 0x3 1
      - series: up{job="kvorum-a",instance="a2"}
        values: 1 0 1x3
      - series: up{job="web",instance="w1"}
        values: 0x5
    alert_rule_test:
      - { alertname: KvorumNodeDown, eval_time: 1m, exp_alerts: [] }
      - alertname: KvorumNodeDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a, instance: a1 }
            exp_annotations:
              summary: a1 of kvorum-a cannot be scraped.
              runbook_url: docs/operations/troubleshooting.md#kvorumnodedown
      - { alertname: KvorumNodeDown, eval_time: 5m, exp_alerts: [] }

  # n3 of a is cut off and suspects the others, which is no majority. a4 and a5 were removed. b has a healthy n3.
  - interval: 1m
    input_series:
      - series: kvorum_node_state{job="kvorum-a",instance="a1",state="member"}
        values: 1x5
      - series: kvorum_node_state{job="kvorum-a",instance="a2",state="member"}
        values: 1x5
      - series: kvorum_node_state{job="kvorum-a",instance="a3",state="member"}
        values: 1x5
      - series: kvorum_node_state{job="kvorum-b",instance="b1",state="member"}
        values: 1x5
      - series: kvorum_node_state{job="kvorum-b",instance="b2",state="member"}
        values: 1x5
      - series: kvorum_node_state{job="kvorum-a",instance="a4",state="member"}
        values: 0x5
      - series: kvorum_peer_suspected{job="kvorum-a",instance="a4",peer="n3"}
        values: 0x5
      - series: kvorum_node_state{job="kvorum-a",instance="a5",state="member"}
        values: 0x5
      - series: kvorum_peer_suspected{job="kvorum-a",instance="a5",peer="n3"}
        values: 0x5
      - series: kvorum_peer_suspected{job="kvorum-a",instance="a1",peer="n3"}
        values: 0 1x3 0
      - series: kvorum_peer_suspected{job="kvorum-a",instance="a2",peer="n3"}
        values: 0 1x3 0
      - series: kvorum_peer_suspected{job="kvorum-a",instance="a3",peer="n1"}
        values: 0 1x3 0
      - series: kvorum_peer_suspected{job="kvorum-a",instance="a2",peer="n1"}
        values: 0x5
      - series: kvorum_peer_suspected{job="kvorum-b",instance="b1",peer="n3"}
        values: 0x5
      - series: kvorum_peer_suspected{job="kvorum-b",instance="b2",peer="n3"}
        values: 0x5
    alert_rule_test:
      - { alertname: KvorumNodeSuspected, eval_time: 1m, exp_alerts: [] }
      - alertname: KvorumNodeSuspected
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a, peer: n3 }
            exp_annotations:
              summary: Most nodes of kvorum-a get no answer from n3.
              runbook_url: docs/operations/troubleshooting.md#kvorumnodesuspected
      - { alertname: KvorumNodeSuspected, eval_time: 5m, exp_alerts: [] }

  # a2 restarts twice, as in an upgrade and its rollback.
  - interval: 1m
    input_series:
      - series: kvorum_node_start_time_seconds{job="kvorum-a",instance="a1"}
        values: 0 60 120 180x20
      - series: kvorum_node_start_time_seconds{job="kvorum-a",instance="a2"}
        values: 0 60 120x21
    alert_rule_test:
      - { alertname: KvorumNodeRestarting, eval_time: 2m, exp_alerts: [] }
      - alertname: KvorumNodeRestarting
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a, instance: a1 }
            exp_annotations:
              summary: a1 of kvorum-a restarted at least 3 times in 15 minutes.
              runbook_url: docs/operations/troubleshooting.md#kvorumnoderestarting
      - { alertname: KvorumNodeRestarting, eval_time: 20m, exp_alerts: [] }

  # Group 1 of b has a leader, which only b2 does not see.
  - interval: 1m
    input_series:
      - series: kvorum_group_has_leader{job="kvorum-a",instance="a1",group="1"}
        values: 1 0 0 1
      - series: kvorum_group_has_leader{job="kvorum-a",instance="a2",group="1"}
        values: 1 0 0 1
      - series: kvorum_group_has_leader{job="kvorum-a",instance="a1",group="other"}
        values: 1 0 0 1
      - series: kvorum_group_has_leader{job="kvorum-a",instance="a4",group="other"}
        values: 1x3
      - series: kvorum_group_has_leader{job="kvorum-b",instance="b1",group="1"}
        values: 1x3
      - series: kvorum_group_has_leader{job="kvorum-b",instance="b2",group="1"}
        values: 0x3
    alert_rule_test:
      - { alertname: KvorumGroupWithoutLeader, eval_time: 1m, exp_alerts: [] }
      - alertname: KvorumGroupWithoutLeader
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, job: kvorum-a, group: '1' }
            exp_annotations:
              summary: Group 1 of kvorum-a has no leader.
              runbook_url: docs/operations/troubleshooting.md#kvorumgroupwithoutleader
          - exp_labels: { severity: critical, job: kvorum-a, group: other }
            exp_annotations:
              summary: Group other of kvorum-a has no leader.
              runbook_url: docs/operations/troubleshooting.md#kvorumgroupwithoutleader
      - { alertname: KvorumGroupWithoutLeader, eval_time: 3m, exp_alerts: [] }

  # a has 2 of 3 members, b 4 of 5 and later 3 of 5. c lowered its replication factor from 5 to 3.
  - interval: 1m
    input_series:
      - series: kvorum_group_members_live{job="kvorum-a",instance="a1",group="1"}
        values: 3 2x500
      - series: kvorum_peer_suspected{job="kvorum-a",instance="a1",peer="n3"}
        values: 0 1x500
      - series: kvorum_group_members_live{job="kvorum-b",instance="b1",group="1"}
        values: 5 4x9 3x9 5x480
      - series: kvorum_peer_suspected{job="kvorum-b",instance="b1",peer="n3"}
        values: 0 1x19 0x480
      - series: kvorum_group_members_live{job="kvorum-c",instance="c1",group="1"}
        values: 5 3x500
      - series: kvorum_peer_suspected{job="kvorum-c",instance="c1",peer="n3"}
        values: 0x501
    alert_rule_test:
      - { alertname: KvorumQuorumAtRisk, eval_time: 5m, exp_alerts: [] }
      - alertname: KvorumQuorumAtRisk
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical, job: kvorum-a }
            exp_annotations:
              summary: Groups of kvorum-a cannot tolerate another failure.
              runbook_url: docs/operations/troubleshooting.md#kvorumquorumatrisk
      - alertname: KvorumQuorumAtRisk
        eval_time: 17m
        exp_alerts:
          - exp_labels: { severity: critical, job: kvorum-a }
            exp_annotations:
              summary: Groups of kvorum-a cannot tolerate another failure.
              runbook_url: docs/operations/troubleshooting.md#kvorumquorumatrisk
          - exp_labels: { severity: critical, job: kvorum-b }
            exp_annotations:
              summary: Groups of kvorum-b cannot tolerate another failure.
              runbook_url: docs/operations/troubleshooting.md#kvorumquorumatrisk
      - alertname: KvorumQuorumAtRisk
        eval_time: 8h
        exp_alerts:
          - exp_labels: { severity: critical, job: kvorum-a }
            exp_annotations:
              summary: Groups of kvorum-a cannot tolerate another failure.
              runbook_url: docs/operations/troubleshooting.md#kvorumquorumatrisk

  # b heals in time. c lowered its replication factor from 5 to 3.
  - interval: 1m
    input_series:
      - series: kvorum_group_members_live{job="kvorum-a",instance="a1",group="1"}
        values: 5 4x20
      - series: kvorum_peer_suspected{job="kvorum-a",instance="a1",peer="n3"}
        values: 0 1x20
      - series: kvorum_group_members_live{job="kvorum-b",instance="b1",group="1"}
        values: 3 2x7 3x12
      - series: kvorum_peer_suspected{job="kvorum-b",instance="b1",peer="n3"}
        values: 0 1x20
      - series: kvorum_group_members_live{job="kvorum-c",instance="c1",group="1"}
        values: 5 3x20
      - series: kvorum_peer_suspected{job="kvorum-c",instance="c1",peer="n3"}
        values: 0x21
    alert_rule_test:
      - { alertname: KvorumReplicasMissing, eval_time: 15m, exp_alerts: [] }
      - alertname: KvorumReplicasMissing
        eval_time: 17m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a }
            exp_annotations:
              summary: Groups of kvorum-a have lacked a member for 15 minutes.
              runbook_url: docs/operations/troubleshooting.md#kvorumreplicasmissing

  # The counter of b1 is reset by a restart.
  - interval: 1m
    input_series:
      - series: kvorum_nodes_declared_dead_total{job="kvorum-a",instance="a1"}
        values: 0 0 1x40
      - series: kvorum_nodes_declared_dead_total{job="kvorum-a",instance="a2"}
        values: 0 0 1x40
      - series: kvorum_nodes_declared_dead_total{job="kvorum-b",instance="b1"}
        values: 1 1 0x40
    alert_rule_test:
      - { alertname: KvorumNodeDeclaredDead, eval_time: 1m, exp_alerts: [] }
      - alertname: KvorumNodeDeclaredDead
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a }
            exp_annotations:
              summary: Self-healing of kvorum-a is replacing a dead node.
              runbook_url: docs/operations/troubleshooting.md#kvorumnodedeclareddead
      - { alertname: KvorumNodeDeclaredDead, eval_time: 40m, exp_alerts: [] }

  # a2 receives nothing and a3 applies nothing. a4 is scraped earlier than a1, and b has a shorter log.
  - interval: 1m
    input_series:
      - series: kvorum_group_decided_index{job="kvorum-a",instance="a1",group="1"}
        values: 9000+1000x20
      - series: kvorum_group_replica_lag_entries{job="kvorum-a",instance="a1",group="1"}
        values: 0x20
      - series: kvorum_group_decided_index{job="kvorum-a",instance="a2",group="1"}
        values: 9000x20
      - series: kvorum_group_replica_lag_entries{job="kvorum-a",instance="a2",group="1"}
        values: 0x20
      - series: kvorum_group_decided_index{job="kvorum-a",instance="a3",group="1"}
        values: 9000+1000x20
      - series: kvorum_group_replica_lag_entries{job="kvorum-a",instance="a3",group="1"}
        values: 0+1000x20
      - series: kvorum_group_decided_index{job="kvorum-a",instance="a4",group="1"}
        values: 8500+1000x20
      - series: kvorum_group_replica_lag_entries{job="kvorum-a",instance="a4",group="1"}
        values: 5x20
      - series: kvorum_group_decided_index{job="kvorum-b",instance="b1",group="1"}
        values: 10x20
      - series: kvorum_group_replica_lag_entries{job="kvorum-b",instance="b1",group="1"}
        values: 0x20
    alert_rule_test:
      - { alertname: KvorumReplicaLagging, eval_time: 10m, exp_alerts: [] }
      - alertname: KvorumReplicaLagging
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a, instance: a2 }
            exp_annotations:
              summary: a2 of kvorum-a is more than 2 minutes behind its groups.
              runbook_url: docs/operations/troubleshooting.md#kvorumreplicalagging
          - exp_labels: { severity: warning, job: kvorum-a, instance: a3 }
            exp_annotations:
              summary: a3 of kvorum-a is more than 2 minutes behind its groups.
              runbook_url: docs/operations/troubleshooting.md#kvorumreplicalagging

  # In b, leadership of two groups leaves a restarting node and returns.
  - interval: 1m
    input_series:
      - series: kvorum_ballot_number{job="kvorum-a",instance="a1",group="1"}
        values: 1 2 3 4 5x20
      - series: kvorum_ballot_number{job="kvorum-b",instance="b1",group="1"}
        values: 1 2 3x22
      - series: kvorum_ballot_number{job="kvorum-b",instance="b1",group="2"}
        values: 1 2 3x22
      - series: kvorum_ballot_number{job="kvorum-b",instance="b2",group="1"}
        values: 1 2 3x22
    alert_rule_test:
      - { alertname: KvorumFrequentLeaderChanges, eval_time: 3m, exp_alerts: [] }
      - alertname: KvorumFrequentLeaderChanges
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a }
            exp_annotations:
              summary: A group of kvorum-a changed its leader at least 4 times in 15 minutes.
              runbook_url: docs/operations/troubleshooting.md#kvorumfrequentleaderchanges
      - { alertname: KvorumFrequentLeaderChanges, eval_time: 20m, exp_alerts: [] }

  # b copies a large group, c completes small moves, and d has none.
  - interval: 1m
    input_series:
      - series: kvorum_moves{job="kvorum-a",instance="a1",state="copying"}
        values: 2x15 0
      - series: kvorum_moves_completed_total{job="kvorum-a",instance="a1"}
        values: 3x15 5
      - series: kvorum_moves{job="kvorum-b",instance="b1",state="copying"}
        values: 1x16
      - series: kvorum_snapshot_bytes_total{job="kvorum-b",instance="b2",direction="received"}
        values: 0+1000000x16
      - series: kvorum_moves{job="kvorum-c",instance="c1",state="planned"}
        values: 20-1x16
      - series: kvorum_moves_completed_total{job="kvorum-c",instance="c1"}
        values: 0+1x16
      - series: kvorum_moves{job="kvorum-d",instance="d1",state="copying"}
        values: 0x16
    alert_rule_test:
      - { alertname: KvorumMoveStalled, eval_time: 9m, exp_alerts: [] }
      - alertname: KvorumMoveStalled
        eval_time: 14m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a }
            exp_annotations:
              summary: A membership change of kvorum-a has made no progress for 10 minutes.
              runbook_url: docs/operations/troubleshooting.md#kvorummovestalled
      - { alertname: KvorumMoveStalled, eval_time: 16m, exp_alerts: [] }

  # One write in 1,000 is slow on a2, and a3 is idle.
  - interval: 1m
    input_series:
      - series: kvorum_log_sync_duration_seconds_bucket{job="kvorum-a",instance="a1",le="0.064"}
        values: 0+90x20
      - series: kvorum_log_sync_duration_seconds_bucket{job="kvorum-a",instance="a1",le="0.256"}
        values: 0+100x20
      - series: kvorum_log_sync_duration_seconds_bucket{job="kvorum-a",instance="a1",le="+Inf"}
        values: 0+100x20
      - series: kvorum_log_sync_duration_seconds_bucket{job="kvorum-a",instance="a2",le="0.064"}
        values: 0+999x20
      - series: kvorum_log_sync_duration_seconds_bucket{job="kvorum-a",instance="a2",le="0.256"}
        values: 0+1000x20
      - series: kvorum_log_sync_duration_seconds_bucket{job="kvorum-a",instance="a2",le="+Inf"}
        values: 0+1000x20
      - series: kvorum_log_sync_duration_seconds_bucket{job="kvorum-a",instance="a3",le="0.064"}
        values: 0+0x20
      - series: kvorum_log_sync_duration_seconds_bucket{job="kvorum-a",instance="a3",le="0.256"}
        values: 0+0x20
      - series: kvorum_log_sync_duration_seconds_bucket{job="kvorum-a",instance="a3",le="+Inf"}
        values: 0+0x20
    alert_rule_test:
      - { alertname: KvorumSlowFsync, eval_time: 9m, exp_alerts: [] }
      - alertname: KvorumSlowFsync
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a, instance: a1 }
            exp_annotations:
              summary: The 99th percentile of WAL writes on a1 of kvorum-a is above 100 ms.
              runbook_url: docs/operations/troubleshooting.md#kvorumslowfsync

  # a2 has space for days, and a3 loses half of its space once.
  - interval: 1m
    input_series:
      - series: kvorum_disk_free_bytes{job="kvorum-a",instance="a1"}
        values: 20000-100x90
      - series: kvorum_disk_free_bytes{job="kvorum-a",instance="a2"}
        values: 900000-100x90
      - series: kvorum_disk_free_bytes{job="kvorum-a",instance="a3"}
        values: 20000x40 10000x49
    alert_rule_test:
      - { alertname: KvorumDiskFillingUp, eval_time: 15m, exp_alerts: [] }
      - alertname: KvorumDiskFillingUp
        eval_time: 65m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a, instance: a1 }
            exp_annotations:
              summary: The disk of a1 of kvorum-a will be full within 4 hours.
              runbook_url: docs/operations/troubleshooting.md#kvorumdiskfillingup

  # a2 reclaims enough space within a minute.
  - interval: 1m
    input_series:
      - series: kvorum_disk_low{job="kvorum-a",instance="a1"}
        values: 0 1 1 0
      - series: kvorum_disk_low{job="kvorum-a",instance="a2"}
        values: 0 1 0 0
    alert_rule_test:
      - { alertname: KvorumDiskLow, eval_time: 1m, exp_alerts: [] }
      - alertname: KvorumDiskLow
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, job: kvorum-a, instance: a1 }
            exp_annotations:
              summary: The disk of a1 of kvorum-a is below its reserve, so writes may be refused.
              runbook_url: docs/operations/troubleshooting.md#kvorumdisklow
      - { alertname: KvorumDiskLow, eval_time: 3m, exp_alerts: [] }

  # The disk of a2 is slow only briefly.
  - interval: 1m
    input_series:
      - series: kvorum_disk_slow{job="kvorum-a",instance="a1"}
        values: 0 1 1 0
      - series: kvorum_disk_slow{job="kvorum-a",instance="a2"}
        values: 0 0 1 0
    alert_rule_test:
      - { alertname: KvorumDiskSlow, eval_time: 1m, exp_alerts: [] }
      - alertname: KvorumDiskSlow
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a, instance: a1 }
            exp_annotations:
              summary: The disk of a1 of kvorum-a is stalled, or much slower than most others.
              runbook_url: docs/operations/troubleshooting.md#kvorumdiskslow
      - { alertname: KvorumDiskSlow, eval_time: 3m, exp_alerts: [] }

  # a2 has space.
  - interval: 1m
    input_series:
      - series: kvorum_disk_full{job="kvorum-a",instance="a1"}
        values: 0 1 0
      - series: kvorum_disk_full{job="kvorum-a",instance="a2"}
        values: 0x2
    alert_rule_test:
      - { alertname: KvorumDiskFull, eval_time: 0m, exp_alerts: [] }
      - alertname: KvorumDiskFull
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, job: kvorum-a, instance: a1 }
            exp_annotations:
              summary: The disk of a1 of kvorum-a is full.
              runbook_url: docs/operations/troubleshooting.md#kvorumdiskfull
      - { alertname: KvorumDiskFull, eval_time: 2m, exp_alerts: [] }

  # The alert lasts for an hour after the rebuild.
  - interval: 1m
    input_series:
      - series: kvorum_disk_damaged{job="kvorum-a",instance="a1"}
        values: 0 1 0x65
      - series: kvorum_scrub_rebuild_timestamp_seconds{job="kvorum-a",instance="a1"}
        values: 0 0 100x65
    alert_rule_test:
      - { alertname: KvorumDamagedFile, eval_time: 0m, exp_alerts: [] }
      - alertname: KvorumDamagedFile
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, job: kvorum-a, instance: a1 }
            exp_annotations:
              summary: a1 of kvorum-a has found a damaged file.
              runbook_url: docs/operations/troubleshooting.md#kvorumdamagedfile
      - alertname: KvorumDamagedFile
        eval_time: 60m
        exp_alerts:
          - exp_labels: { severity: critical, job: kvorum-a, instance: a1 }
            exp_annotations:
              summary: a1 of kvorum-a has found a damaged file.
              runbook_url: docs/operations/troubleshooting.md#kvorumdamagedfile
      - { alertname: KvorumDamagedFile, eval_time: 63m, exp_alerts: [] }

  # The node restarts after three minutes.
  - interval: 1m
    input_series:
      - series: kvorum_invariant_violations_total{job="kvorum-a",instance="a1"}
        values: 0 1 1 0
    alert_rule_test:
      - { alertname: KvorumInvariantViolated, eval_time: 0m, exp_alerts: [] }
      - alertname: KvorumInvariantViolated
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, job: kvorum-a, instance: a1 }
            exp_annotations:
              summary: a1 of kvorum-a has found an inconsistency in a replica or a gateway.
              runbook_url: docs/operations/troubleshooting.md#kvoruminvariantviolated
      - { alertname: KvorumInvariantViolated, eval_time: 3m, exp_alerts: [] }

  # Reads do not dilute the share of a. b stays below the threshold, and c has less than one write per second.
  - interval: 1m
    input_series:
      - series: kvorum_requests_total{job="kvorum-a",instance="a1",operation="put",outcome="ok"}
        values: 0+6000x15
      - series: kvorum_requests_total{job="kvorum-a",instance="a1",operation="put",outcome="unknown"}
        values: 0+60x15
      - series: kvorum_requests_total{job="kvorum-a",instance="a1",operation="get",outcome="ok"}
        values: 0+6000000x15
      - series: kvorum_requests_total{job="kvorum-b",instance="b1",operation="put",outcome="ok"}
        values: 0+600000x15
      - series: kvorum_requests_total{job="kvorum-b",instance="b1",operation="put",outcome="unknown"}
        values: 0+60x15
      - series: kvorum_requests_total{job="kvorum-c",instance="c1",operation="put",outcome="ok"}
        values: 0+10x15
      - series: kvorum_requests_total{job="kvorum-c",instance="c1",operation="put",outcome="unknown"}
        values: 0+10x15
    alert_rule_test:
      - { alertname: KvorumUnknownOutcomes, eval_time: 4m, exp_alerts: [] }
      - alertname: KvorumUnknownOutcomes
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a }
            exp_annotations:
              summary: More than 0.1% of the writes to kvorum-a have an unknown outcome.
              runbook_url: docs/operations/troubleshooting.md#kvorumunknownoutcomes

  # The evictions of b are in the past.
  - interval: 1m
    input_series:
      - series: kvorum_sessions_evicted_total{job="kvorum-a",instance="a1"}
        values: 0 0 7x15
      - series: kvorum_sessions_evicted_total{job="kvorum-b",instance="b1"}
        values: 9x17
    alert_rule_test:
      - { alertname: KvorumSessionsEvicted, eval_time: 1m, exp_alerts: [] }
      - alertname: KvorumSessionsEvicted
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a }
            exp_annotations:
              summary: kvorum-a evicts client sessions at its session limit.
              runbook_url: docs/operations/troubleshooting.md#kvorumsessionsevicted
      - { alertname: KvorumSessionsEvicted, eval_time: 15m, exp_alerts: [] }

  # The intent of a1 ends after 2 minutes. b1 is cut off from its group.
  - interval: 1m
    input_series:
      - series: kvorum_oldest_intent_age_seconds{job="kvorum-a",instance="a1",group="3",home="7"}
        values: 1 61 121 stale
      - series: kvorum_group_has_leader{job="kvorum-a",instance="a1",group="3"}
        values: 1x4
      - series: kvorum_oldest_intent_age_seconds{job="kvorum-b",instance="b1",group="3",home="7"}
        values: 1+60x4
      - series: kvorum_group_has_leader{job="kvorum-b",instance="b1",group="3"}
        values: 0x4
    alert_rule_test:
      - { alertname: KvorumIntentStuck, eval_time: 0m, exp_alerts: [] }
      - alertname: KvorumIntentStuck
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, job: kvorum-a, group: '3', home: '7' }
            exp_annotations:
              summary: Keys of group 3 of kvorum-a are locked until group 7 decides a transaction.
              runbook_url: docs/operations/troubleshooting.md#kvorumintentstuck
      - { alertname: KvorumIntentStuck, eval_time: 4m, exp_alerts: [] }

  # The node certificate has 30 days and 90 seconds left at the start, and is renewed after 4 minutes.
  - interval: 1m
    input_series:
      - series: kvorum_tls_certificate_expiry_time_seconds{job="kvorum-a",instance="a1",certificate="node"}
        values: 2592090x3 31536000
      - series: kvorum_tls_certificate_expiry_time_seconds{job="kvorum-a",instance="a1",certificate="ca"}
        values: 315360000x4
    alert_rule_test:
      - { alertname: KvorumCertificateExpiring, eval_time: 1m, exp_alerts: [] }
      - alertname: KvorumCertificateExpiring
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a, instance: a1, certificate: node }
            exp_annotations:
              summary: The node certificate of a1 of kvorum-a has less than 30 days left.
              runbook_url: docs/operations/troubleshooting.md#kvorumcertificateexpiring
      - { alertname: KvorumCertificateExpiring, eval_time: 4m, exp_alerts: [] }

  # a2 refreshes its tokens.
  - interval: 1m
    input_series:
      - series: kvorum_token_table_age_seconds{job="kvorum-a",instance="a1"}
        values: 5+60x3 1
      - series: kvorum_token_table_age_seconds{job="kvorum-a",instance="a2"}
        values: 5x4
    alert_rule_test:
      - { alertname: KvorumTokenTableStale, eval_time: 1m, exp_alerts: [] }
      - alertname: KvorumTokenTableStale
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a, instance: a1 }
            exp_annotations:
              summary: a1 of kvorum-a cannot refresh its tokens.
              runbook_url: docs/operations/troubleshooting.md#kvorumtokentablestale
      - { alertname: KvorumTokenTableStale, eval_time: 4m, exp_alerts: [] }

  # The clock of n3 is 5 s ahead for 5 minutes. It finds the others behind, which is no majority.
  - interval: 1m
    input_series:
      - series: kvorum_peer_clock_offset_seconds{job="kvorum-a",instance="a1",peer="n2"}
        values: 0x8
      - series: kvorum_peer_clock_offset_seconds{job="kvorum-a",instance="a1",peer="n3"}
        values: 5x5 0x2
      - series: kvorum_peer_clock_offset_seconds{job="kvorum-a",instance="a2",peer="n1"}
        values: 0x8
      - series: kvorum_peer_clock_offset_seconds{job="kvorum-a",instance="a2",peer="n3"}
        values: 5x5 0x2
      - series: kvorum_peer_clock_offset_seconds{job="kvorum-a",instance="a3",peer="n1"}
        values: -5x5 0x2
      - series: kvorum_peer_clock_offset_seconds{job="kvorum-a",instance="a3",peer="n2"}
        values: -5x5 0x2
    alert_rule_test:
      - { alertname: KvorumClockSkew, eval_time: 1m, exp_alerts: [] }
      - alertname: KvorumClockSkew
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a, peer: n3 }
            exp_annotations:
              summary: The clock of n3 of kvorum-a is more than 1 s away from most other nodes.
              runbook_url: docs/operations/troubleshooting.md#kvorumclockskew
      - { alertname: KvorumClockSkew, eval_time: 7m, exp_alerts: [] }

  # a1 reaches its reserve after 5 hours, and would be full only after 20. a2 is a small volume with steady use.
  - interval: 1m
    input_series:
      - series: kvorum_disk_free_bytes{job="kvorum-a",instance="a1"}
        values: 12000-10x100
      - series: kvorum_disk_reserve_bytes{job="kvorum-a",instance="a1"}
        values: 9000x100
      - series: kvorum_disk_free_bytes{job="kvorum-a",instance="a2"}
        values: 30x100
      - series: kvorum_disk_reserve_bytes{job="kvorum-a",instance="a2"}
        values: 6x100
    alert_rule_test:
      - { alertname: KvorumDiskFillingUp, eval_time: 55m, exp_alerts: [] }
      - alertname: KvorumDiskFillingUp
        eval_time: 90m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a, instance: a1 }
            exp_annotations:
              summary: The disk of a1 of kvorum-a will be full within 4 hours.
              runbook_url: docs/operations/troubleshooting.md#kvorumdiskfillingup

  # a1 rests near its reserve. a2 reaches it after 19 minutes, and is low from then on. a3 loses half of its space once.
  - interval: 1m
    input_series:
      - series: kvorum_disk_free_bytes{job="kvorum-a",instance="a1"}
        values: 900x22
      - series: kvorum_disk_reserve_bytes{job="kvorum-a",instance="a1"}
        values: 500x22
      - series: kvorum_disk_free_bytes{job="kvorum-a",instance="a2"}
        values: 19500-1000x19 500x2
      - series: kvorum_disk_reserve_bytes{job="kvorum-a",instance="a2"}
        values: 500x22
      - series: kvorum_disk_low{job="kvorum-a",instance="a2"}
        values: 0x18 1x3
      - series: kvorum_disk_free_bytes{job="kvorum-a",instance="a3"}
        values: 20000x2 10000x19
      - series: kvorum_disk_reserve_bytes{job="kvorum-a",instance="a3"}
        values: 500x22
    alert_rule_test:
      - { alertname: KvorumDiskNearlyLow, eval_time: 2m, exp_alerts: [] }
      - alertname: KvorumDiskNearlyLow
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a, instance: a1 }
            exp_annotations:
              summary: The disk of a1 of kvorum-a is about to reach its reserve.
              runbook_url: docs/operations/troubleshooting.md#kvorumdisknearlylow
          - exp_labels: { severity: warning, job: kvorum-a, instance: a2 }
            exp_annotations:
              summary: The disk of a2 of kvorum-a is about to reach its reserve.
              runbook_url: docs/operations/troubleshooting.md#kvorumdisknearlylow
      - alertname: KvorumDiskNearlyLow
        eval_time: 21m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a, instance: a1 }
            exp_annotations:
              summary: The disk of a1 of kvorum-a is about to reach its reserve.
              runbook_url: docs/operations/troubleshooting.md#kvorumdisknearlylow

  # Both clusters are at the session limit. a evicts sessions after 1 minute, b after 5.
  - interval: 1m
    input_series:
      - series: kvorum_sessions{job="kvorum-a",instance="a1"}
        values: 10000x12
      - series: kvorum_sessions_evicted_total{job="kvorum-a",instance="a1"}
        values: 0+10000x12
      - series: kvorum_sessions{job="kvorum-b",instance="b1"}
        values: 10000x12
      - series: kvorum_sessions_evicted_total{job="kvorum-b",instance="b1"}
        values: 0+2000x12
    alert_rule_test:
      - alertname: KvorumSessionsEvicted
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a }
            exp_annotations:
              summary: kvorum-a evicts client sessions at its session limit.
              runbook_url: docs/operations/troubleshooting.md#kvorumsessionsevicted

  # a2 has a short burst.
  - interval: 1m
    input_series:
      - series: kvorum_connection_slots{job="kvorum-a",instance="a1"}
        values: 1000x4
      - series: kvorum_connection_slots_used{job="kvorum-a",instance="a1"}
        values: 500 850 850 500
      - series: kvorum_connection_slots{job="kvorum-a",instance="a2"}
        values: 1000x4
      - series: kvorum_connection_slots_used{job="kvorum-a",instance="a2"}
        values: 500 500 900 500
    alert_rule_test:
      - alertname: KvorumConnectionsNearLimit
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a, instance: a1 }
            exp_annotations:
              summary: a1 of kvorum-a uses more than 80% of its connections.
              runbook_url: docs/operations/troubleshooting.md#kvorumconnectionsnearlimit
      - { alertname: KvorumConnectionsNearLimit, eval_time: 3m, exp_alerts: [] }

  # The series begins with one burst of refusals. Another follows after ten minutes.
  - interval: 1m
    input_series:
      - series: kvorum_client_refusals_total{job="kvorum-a",instance="a1",token="shop",resource="connections"}
        values: _ _ 3x9 4x2
    alert_rule_test:
      - alertname: KvorumClientRefused
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a, instance: a1, token: shop, resource: connections }
            exp_annotations:
              summary: a1 of kvorum-a is full, and refuses connections to the token shop.
              runbook_url: docs/operations/troubleshooting.md#kvorumclientrefused
      - { alertname: KvorumClientRefused, eval_time: 9m, exp_alerts: [] }
      - alertname: KvorumClientRefused
        eval_time: 13m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a, instance: a1, token: shop, resource: connections }
            exp_annotations:
              summary: a1 of kvorum-a is full, and refuses connections to the token shop.
              runbook_url: docs/operations/troubleshooting.md#kvorumclientrefused

  # Both certificates are valid for an hour. a2 renews its own after 40 minutes.
  - interval: 1m
    input_series:
      - series: kvorum_tls_certificate_expiry_time_seconds{job="kvorum-a",instance="a1",certificate="node"}
        values: 3600x50
      - series: kvorum_tls_certificate_warning_time_seconds{job="kvorum-a",instance="a1",certificate="node"}
        values: 2700x50
      - series: kvorum_tls_certificate_expiry_time_seconds{job="kvorum-a",instance="a2",certificate="node"}
        values: 3600x39 6000x10
      - series: kvorum_tls_certificate_warning_time_seconds{job="kvorum-a",instance="a2",certificate="node"}
        values: 2700x39 5100x10
    alert_rule_test:
      - { alertname: KvorumCertificateExpiring, eval_time: 30m, exp_alerts: [] }
      - alertname: KvorumCertificateExpiring
        eval_time: 46m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a, instance: a1, certificate: node }
            exp_annotations:
              summary: The node certificate of a1 of kvorum-a has less than 30 days left.
              runbook_url: docs/operations/troubleshooting.md#kvorumcertificateexpiring

  # The token is used on one node, and then revoked.
  - interval: 1m
    input_series:
      - series: kvorum_tokens_expiring{job="kvorum-a",instance="a1"}
        values: 0 1 0
      - series: kvorum_tokens_expiring{job="kvorum-a",instance="a2"}
        values: 0x2
    alert_rule_test:
      - alertname: KvorumTokenExpiring
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a }
            exp_annotations:
              summary: A token that clients of kvorum-a use expires soon.
              runbook_url: docs/operations/troubleshooting.md#kvorumtokenexpiring
      - { alertname: KvorumTokenExpiring, eval_time: 2m, exp_alerts: [] }

  # a4 was removed, and no longer hears from the cluster.
  - interval: 1m
    input_series:
      - series: kvorum_node_state{job="kvorum-a",instance="a4",state="member"}
        values: 0x20
      - series: kvorum_node_state{job="kvorum-a",instance="a4",state="removed"}
        values: 1x20
      - series: kvorum_moves{job="kvorum-a",instance="a4",state="copying"}
        values: 1x20
      - series: kvorum_token_table_age_seconds{job="kvorum-a",instance="a4"}
        values: 0+60x20
    alert_rule_test:
      - { alertname: KvorumMoveStalled, eval_time: 20m, exp_alerts: [] }
      - { alertname: KvorumTokenTableStale, eval_time: 20m, exp_alerts: [] }

  # a2 is short of memory only briefly.
  - interval: 1m
    input_series:
      - series: kvorum_memory_pressure{job="kvorum-a",instance="a1"}
        values: 0x9 1x9 0x10
      - series: kvorum_memory_pressure{job="kvorum-a",instance="a2"}
        values: 0x14 1 1 0x13
    alert_rule_test:
      - { alertname: KvorumMemoryShort, eval_time: 12m, exp_alerts: [] }
      - alertname: KvorumMemoryShort
        eval_time: 18m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a, instance: a1 }
            exp_annotations:
              summary: a1 of kvorum-a has been short of memory for much of 10 minutes.
              runbook_url: docs/operations/troubleshooting.md#kvorummemoryshort
      - { alertname: KvorumMemoryShort, eval_time: 29m, exp_alerts: [] }

  # logs/ nears its size, then both limits, then only that on keys, and is emptied. a3 is cut off, and a4 was removed.
  - interval: 1m
    input_series:
      - series: kvorum_node_state{job="kvorum-a",instance="a1",state="member"}
        values: 1x9
      - series: kvorum_quota_used_bytes{job="kvorum-a",instance="a1",prefix="logs/"}
        values: 79 79 80 80 80 80 0 0 0 0
      - series: kvorum_quota_limit_bytes{job="kvorum-a",instance="a1",prefix="logs/"}
        values: 100x9
      - series: kvorum_quota_used_keys{job="kvorum-a",instance="a1",prefix="logs/"}
        values: 1 1 1 1 12 12 12 12 0 0
      - series: kvorum_quota_limit_keys{job="kvorum-a",instance="a1",prefix="logs/"}
        values: 15x9
      - series: kvorum_node_state{job="kvorum-a",instance="a2",state="member"}
        values: 1x9
      - series: kvorum_quota_used_bytes{job="kvorum-a",instance="a2",prefix="logs/"}
        values: 79 79 80 80 80 80 0 0 0 0
      - series: kvorum_quota_limit_bytes{job="kvorum-a",instance="a2",prefix="logs/"}
        values: 100x9
      - series: kvorum_quota_used_keys{job="kvorum-a",instance="a2",prefix="logs/"}
        values: 1 1 1 1 12 12 12 12 0 0
      - series: kvorum_quota_limit_keys{job="kvorum-a",instance="a2",prefix="logs/"}
        values: 15x9
      - series: kvorum_node_state{job="kvorum-a",instance="a3",state="member"}
        values: 1x9
      - series: kvorum_quota_used_bytes{job="kvorum-a",instance="a3",prefix="logs/"}
        values: 90x9
      - series: kvorum_quota_limit_bytes{job="kvorum-a",instance="a3",prefix="logs/"}
        values: 100x9
      - series: kvorum_node_state{job="kvorum-a",instance="a4",state="member"}
        values: 0x9
      - series: kvorum_quota_used_bytes{job="kvorum-a",instance="a4",prefix="old/"}
        values: 90x9
      - series: kvorum_quota_limit_bytes{job="kvorum-a",instance="a4",prefix="old/"}
        values: 100x9
    alert_rule_test:
      - { alertname: KvorumQuotaNearlyFull, eval_time: 1m, exp_alerts: [] }
      - alertname: KvorumQuotaNearlyFull
        eval_time: 3m
        exp_alerts: &quota
          - exp_labels: { severity: warning, job: kvorum-a, prefix: logs/ }
            exp_annotations:
              summary: The prefix logs/ of kvorum-a uses at least 80% of its quota.
              runbook_url: docs/operations/troubleshooting.md#kvorumquotanearlyfull
      - { alertname: KvorumQuotaNearlyFull, eval_time: 5m, exp_alerts: *quota }
      - { alertname: KvorumQuotaNearlyFull, eval_time: 7m, exp_alerts: *quota }
      - { alertname: KvorumQuotaNearlyFull, eval_time: 9m, exp_alerts: [] }

  # The leader of a changes while backups are missing, and then one succeeds. b has missed only one.
  - interval: 1m
    input_series:
      - series: kvorum_backups_missed{job="kvorum-a",instance="a1"}
        values: 1 2 2 0x10
      - series: kvorum_backups_missed{job="kvorum-a",instance="a2"}
        values: 0x3 2x4 0x4
      - series: kvorum_backups_missed{job="kvorum-b",instance="b1"}
        values: 1x13
    alert_rule_test:
      - { alertname: KvorumBackupsMissed, eval_time: 5m, exp_alerts: [] }
      - alertname: KvorumBackupsMissed
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, job: kvorum-a }
            exp_annotations:
              summary: kvorum-a has missed at least two scheduled backups in a row.
              runbook_url: docs/operations/troubleshooting.md#kvorumbackupsmissed
      - { alertname: KvorumBackupsMissed, eval_time: 12m, exp_alerts: [] }
