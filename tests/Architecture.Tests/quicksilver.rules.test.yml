# For promtool, which RuleTests runs: a cluster that gives no alarm, and one that gives each.
rule_files: [../../infra/prometheus/quicksilver.rules.yml]
evaluation_interval: 1m
tests:
  # Nothing is quite at a limit.
  - interval: 1m
    input_series:
      - { series: 'quicksilver_raft_leader{otel_scope_node="hub-0"}', values: "1x10 0x50" }
      - { series: 'quicksilver_raft_leader{otel_scope_node="hub-1"}', values: "0x10 1x50" }
      - { series: 'quicksilver_raft_leader{otel_scope_node="hub-2"}', values: "0x61" }
      - { series: 'quicksilver_raft_members{otel_scope_node="hub-0"}', values: "3x61" }
      - { series: 'up{job="quicksilver", instance="10.0.0.3:8080"}', values: "1x58 0x1 1x9" }
      - { series: 'quicksilver_raft_term{otel_scope_node="hub-0"}', values: "7x50 8 9x9" }
      - { series: 'quicksilver_sequencer_refused_total{otel_scope_node="hub-0"}', values: "0x50 100x10" }
      - { series: 'quicksilver_replication_state{otel_scope_node="eu-0"}', values: "3x61" }
      # Asked for the first time before it was connected.
      - { series: 'quicksilver_upstream_connected{otel_scope_node="eu-0"}', values: "_x10 0 1x50" }
      - { series: 'quicksilver_lag_seconds{otel_scope_node="eu-0", source="hub-0"}', values: "29x61" }
      - { series: 'quicksilver_disk_free_bytes{otel_scope_node="eu-0"}', values: "6000000000x61" }
      - { series: 'quicksilver_disk_min_free_bytes{otel_scope_node="eu-0"}', values: "536870912x61" }
      - { series: 'quicksilver_storage_stalls_seconds_total{otel_scope_node="eu-0"}', values: "0+5x61" }
      - { series: 'quicksilver_scrub_damaged{otel_scope_node="eu-0"}', values: "0x61" }
      - { series: 'quicksilver_certificate_expires_seconds{otel_scope_node="eu-0"}', values: "1300000x61" }
      - { series: 'quicksilver_replication_bootstraps_total{otel_scope_node="eu-0"}', values: "0x20 1x40" }
      - { series: 'quicksilver_replication_refused_total{otel_scope_node="eu-0"}', values: "0x50 1 2x9" }
      - { series: 'quicksilver_backup_age_seconds{otel_scope_node="hub-0"}', values: "90000+60x61" }
      - { series: 'quicksilver_backup_age_seconds{otel_scope_node="hub-1"}', values: "7100+60x61" }
      # An owner fills its shards for a long time; it has just fetched the last ones. The region us is not sharded.
      - { series: 'quicksilver_shards_count{otel_scope_node="eu-0", otel_scope_region="eu"}', values: "32x61" }
      - { series: 'quicksilver_shards_copies{otel_scope_node="eu-0", otel_scope_region="eu"}', values: "2x61" }
      - { series: 'quicksilver_shards_complete{otel_scope_node="eu-0", otel_scope_region="eu"}', values: "32x61" }
      - { series: 'quicksilver_shards_complete{otel_scope_node="eu-1", otel_scope_region="eu"}', values: "0x58 32x2" }
      - { series: 'quicksilver_shards_settled{otel_scope_node="eu-1", otel_scope_region="eu"}', values: "0x61" }
      - { series: 'quicksilver_shards_moved_bytes_total{otel_scope_node="eu-1", otel_scope_region="eu"}', values: "0+1000x61" }
      - { series: 'quicksilver_shards_count{otel_scope_node="us-0", otel_scope_region="us"}', values: "0x61" }
      - { series: 'quicksilver_shards_copies{otel_scope_node="us-0", otel_scope_region="us"}', values: "0x61" }
      - { series: 'quicksilver_shards_complete{otel_scope_node="us-0", otel_scope_region="us"}', values: "0x61" }
      - { series: 'quicksilver_shards_settled{otel_scope_node="us-0", otel_scope_region="us"}', values: "1x61" }
      - { series: 'quicksilver_shards_moved_bytes_total{otel_scope_node="us-0", otel_scope_region="us"}', values: "0x61" }
      - { series: 'quicksilver_values_unavailable_total{otel_scope_node="eu-0", otel_scope_region="eu"}', values: "0x40 3x20" }
      - { series: 'quicksilver_values_mismatched_total{otel_scope_node="eu-0", otel_scope_region="eu"}', values: "0x61" }
    alert_rule_test:
      - { alertname: QuicksilverNoLeader, eval_time: 1h }
      - { alertname: QuicksilverHubDegraded, eval_time: 1h }
      - { alertname: QuicksilverNodeDown, eval_time: 1h }
      - { alertname: QuicksilverRegionDown, eval_time: 1h }
      - { alertname: QuicksilverReplicationStopped, eval_time: 1h }
      - { alertname: QuicksilverDisconnected, eval_time: 10m }
      - { alertname: QuicksilverLagHigh, eval_time: 1h }
      - { alertname: QuicksilverDiskLow, eval_time: 1h }
      - { alertname: QuicksilverWritesStalled, eval_time: 1h }
      - { alertname: QuicksilverCorruption, eval_time: 1h }
      - { alertname: QuicksilverCertificateExpires, eval_time: 1h }
      - { alertname: QuicksilverRequestsRejected, eval_time: 55m }
      - { alertname: QuicksilverSnapshotsRepeated, eval_time: 1h }
      - { alertname: QuicksilverPagesRejected, eval_time: 1h }
      - { alertname: QuicksilverElectionsFrequent, eval_time: 1h }
      - { alertname: QuicksilverBackupOld, eval_time: 1h }
      - { alertname: QuicksilverShardCopiesMissing, eval_time: 1h }
      - { alertname: QuicksilverShardMoveStuck, eval_time: 1h }
      - { alertname: QuicksilverValuesUnavailable, eval_time: 1h }
      - { alertname: QuicksilverValuesMismatched, eval_time: 1h }
      - { alertname: QuicksilverShardMoveUnfinished, eval_time: 1h }
      - { alertname: QuicksilverRolloutHeld, eval_time: 1h }
      - { alertname: QuicksilverRolloutUndecided, eval_time: 1h }
      - { alertname: QuicksilverAuditLagHigh, eval_time: 1h }
      - { alertname: QuicksilverTaskFailing, eval_time: 1h }
      - { alertname: QuicksilverClockSkew, eval_time: 1h }
      - { alertname: QuicksilverDegraded, eval_time: 1h }
      - { alertname: QuicksilverAccessExpires, eval_time: 1h }

  # The hub has lost a member and its leader, after many elections. The region eu has every trouble; us has only little room above a high minimum.
  - interval: 1m
    input_series:
      - { series: 'quicksilver_raft_leader{otel_scope_node="hub-0"}', values: "0x61" }
      - { series: 'quicksilver_raft_leader{otel_scope_node="hub-1"}', values: "0x61" }
      - { series: 'quicksilver_raft_has_leader{otel_scope_node="hub-0"}', values: "0x61" }
      - { series: 'quicksilver_raft_term{otel_scope_node="hub-0"}', values: "7+1x61" }
      - { series: 'up{job="quicksilver", instance="10.0.0.1:8080"}', values: "1x61" }
      - { series: 'up{job="quicksilver", instance="10.0.0.3:8080"}', values: "0x61" }
      - { series: 'up{job="another", instance="10.0.0.9:8080"}', values: "0x61" }
      # A region vanishes, and an application with an embedded replica ends.
      - { series: 'quicksilver_logs_dropped_total{otel_scope_node="ap-0", otel_scope_region="ap"}', values: "0x30 stale" }
      - { series: 'quicksilver_revision{otel_scope_node="shop-0", otel_scope_region="shop"}', values: "1x30 stale" }
      - { series: 'quicksilver_sequencer_refused_total{otel_scope_node="hub-0"}', values: "0+1x61" }
      - { series: 'quicksilver_replication_state{otel_scope_node="eu-0"}', values: "4x61" }
      - { series: 'quicksilver_upstream_connected{otel_scope_node="eu-0"}', values: "0x61" }
      # It tries one upstream after the other.
      - { series: 'quicksilver_lag_seconds{otel_scope_node="eu-0", source="hub-0"}', values: "90x57 stale 90 stale 90" }
      - { series: 'quicksilver_lag_seconds{otel_scope_node="eu-0", source="none"}', values: "_x58 90 stale 90 stale" }
      - { series: 'quicksilver_disk_free_bytes{otel_scope_node="eu-0"}', values: "4294967296x61" }
      - { series: 'quicksilver_disk_free_bytes{otel_scope_node="us-0"}', values: "17179869184x61" }
      - { series: 'quicksilver_disk_min_free_bytes{otel_scope_node="us-0"}', values: "10000000000x61" }
      - { series: 'quicksilver_storage_stalls_seconds_total{otel_scope_node="eu-0"}', values: "0+7x61" }
      - { series: 'quicksilver_scrub_damaged{otel_scope_node="eu-0"}', values: "1x61" }
      - { series: 'quicksilver_certificate_expires_seconds{otel_scope_node="eu-0"}', values: "1200000x61" }
      - { series: 'quicksilver_reads_refused_total{otel_scope_node="eu-0"}', values: "0+1x61" }
      - { series: 'quicksilver_polls_refused_total{otel_scope_node="us-0"}', values: "0+1x61" }
      - { series: 'quicksilver_replication_bootstraps_total{otel_scope_node="eu-0"}', values: "0x20 1x10 2x10 3x20" }
      - { series: 'quicksilver_replication_refused_total{otel_scope_node="eu-0"}', values: "0x50 4x10" }
      - { series: 'quicksilver_backup_age_seconds{otel_scope_node="hub-0"}', values: "7300+60x61" }
    alert_rule_test:
      - alertname: QuicksilverNoLeader
        eval_time: 1h
        exp_alerts:
          - { exp_labels: { severity: critical }, exp_annotations: { summary: "The hub has no leader. Writes fail; regions still serve reads." } }
      - alertname: QuicksilverHubDegraded
        eval_time: 1h
        exp_alerts:
          - { exp_labels: { severity: warning }, exp_annotations: { summary: "A hub member does not run, or there are fewer than three. Remove this alert for a hub of one." } }
      - alertname: QuicksilverNodeDown
        eval_time: 1h
        exp_alerts:
          - exp_labels: { severity: warning, job: quicksilver, instance: "10.0.0.3:8080" }
            exp_annotations: { summary: "The node at 10.0.0.3:8080 does not run, or gives Prometheus no metrics." }
      - alertname: QuicksilverRegionDown
        eval_time: 1h
        exp_alerts:
          - exp_labels: { severity: critical, otel_scope_region: ap }
            exp_annotations: { summary: "No node of region ap gives Prometheus metrics." }
      - alertname: QuicksilverReplicationStopped
        eval_time: 1h
        exp_alerts:
          - { exp_labels: { severity: critical, otel_scope_node: eu-0 }, exp_annotations: { summary: "eu-0 stopped replicating and needs an operator." } }
      - alertname: QuicksilverDisconnected
        eval_time: 1h
        exp_alerts:
          - { exp_labels: { severity: warning, otel_scope_node: eu-0 }, exp_annotations: { summary: "eu-0 has no lasting connection to an upstream." } }
      - alertname: QuicksilverLagHigh
        eval_time: 1h
        exp_alerts:
          - { exp_labels: { severity: warning, otel_scope_node: eu-0 }, exp_annotations: { summary: "eu-0 last caught up with the hub 1m 30s ago." } }
      - alertname: QuicksilverDiskLow
        eval_time: 1h
        exp_alerts:
          - { exp_labels: { severity: critical, otel_scope_node: eu-0 }, exp_annotations: { summary: "eu-0 has 4GiB of free disk space." } }
          - { exp_labels: { severity: critical, otel_scope_node: us-0 }, exp_annotations: { summary: "us-0 has 16GiB of free disk space." } }
      - alertname: QuicksilverWritesStalled
        eval_time: 1h
        exp_alerts:
          - { exp_labels: { severity: warning, otel_scope_node: eu-0 }, exp_annotations: { summary: "eu-0 delays writes, because its disk or CPU cannot keep up with compactions." } }
      - alertname: QuicksilverCorruption
        eval_time: 1h
        exp_alerts:
          - { exp_labels: { severity: critical, otel_scope_node: eu-0 }, exp_annotations: { summary: "eu-0 has corrupted data." } }
      - alertname: QuicksilverCertificateExpires
        eval_time: 1h
        exp_alerts:
          - { exp_labels: { severity: warning, otel_scope_node: eu-0 }, exp_annotations: { summary: "The certificate of eu-0 expires in 13d 21h 20m 0s." } }
      - alertname: QuicksilverRequestsRejected
        eval_time: 1h
        exp_alerts:
          - { exp_labels: { severity: warning, otel_scope_node: eu-0 }, exp_annotations: { summary: "eu-0 is overloaded and rejects requests." } }
          - { exp_labels: { severity: warning, otel_scope_node: hub-0 }, exp_annotations: { summary: "hub-0 is overloaded and rejects requests." } }
          - { exp_labels: { severity: warning, otel_scope_node: us-0 }, exp_annotations: { summary: "us-0 is overloaded and rejects requests." } }
      - alertname: QuicksilverSnapshotsRepeated
        eval_time: 1h
        exp_alerts:
          - { exp_labels: { severity: warning, otel_scope_node: eu-0 }, exp_annotations: { summary: "eu-0 installs one snapshot after the other." } }
      - alertname: QuicksilverPagesRejected
        eval_time: 1h
        exp_alerts:
          - { exp_labels: { severity: warning, otel_scope_node: eu-0 }, exp_annotations: { summary: "eu-0 rejects what its upstream sends." } }
      - alertname: QuicksilverElectionsFrequent
        eval_time: 1h
        exp_alerts:
          - { exp_labels: { severity: warning }, exp_annotations: { summary: "The hub changes its leader often. Writes stall at each election." } }
      - alertname: QuicksilverBackupOld
        eval_time: 1h
        exp_alerts:
          - { exp_labels: { severity: warning }, exp_annotations: { summary: "No backup has completed for 3 hours, or no node knows of one." } }

  # Prometheus scrapes one member of three. For 10 minutes each it follows, leads all, leads one other, and has no leader.
  - interval: 1m
    input_series:
      - { series: 'quicksilver_raft_leader{otel_scope_node="hub-0"}', values: "0x9 1x19 0x9" }
      - { series: 'quicksilver_raft_has_leader{otel_scope_node="hub-0"}', values: "1x29 0x9" }
      - { series: 'quicksilver_raft_members_answering{otel_scope_node="hub-0"}', values: "0x9 3x9 2x9 0x9" }
      - { series: 'quicksilver_raft_members{otel_scope_node="hub-0"}', values: "3x39" }
    promql_expr_test:
      - expr: &hub count by (alertname) (ALERTS{alertstate="firing", alertname=~"Quicksilver(NoLeader|HubDegraded)"})
        eval_time: 9m
      - { expr: *hub, eval_time: 19m }
      - { expr: *hub, eval_time: 29m, exp_samples: [&degraded { labels: '{alertname="QuicksilverHubDegraded"}', value: 1 }] }
      - { expr: *hub, eval_time: 39m, exp_samples: [*degraded, { labels: '{alertname="QuicksilverNoLeader"}', value: 1 }] }

  # A hub of five has lost one member, and was never backed up.
  - interval: 1m
    input_series:
      - { series: 'quicksilver_raft_leader{otel_scope_node="hub-0"}', values: "1x61" }
      - { series: 'quicksilver_raft_leader{otel_scope_node="hub-1"}', values: "0x61" }
      - { series: 'quicksilver_raft_leader{otel_scope_node="hub-2"}', values: "0x61" }
      - { series: 'quicksilver_raft_leader{otel_scope_node="hub-3"}', values: "0x61" }
      - { series: 'quicksilver_raft_members{otel_scope_node="hub-0"}', values: "5x61" }
      - { series: 'quicksilver_raft_members_answering{otel_scope_node="hub-0"}', values: "4x61" }
    alert_rule_test:
      - alertname: QuicksilverHubDegraded
        eval_time: 1h
        exp_alerts:
          - { exp_labels: { severity: warning }, exp_annotations: { summary: "A hub member does not run, or there are fewer than three. Remove this alert for a hub of one." } }
      - alertname: QuicksilverBackupOld
        eval_time: 1h
        exp_alerts:
          - { exp_labels: { severity: warning }, exp_annotations: { summary: "No backup has completed for 3 hours, or no node knows of one." } }

  # One of the two owners of eu is gone, and the other one cannot fill its last shard.
  - interval: 1m
    input_series:
      - { series: 'quicksilver_shards_count{otel_scope_node="eu-0", otel_scope_region="eu"}', values: "32x61" }
      - { series: 'quicksilver_shards_copies{otel_scope_node="eu-0", otel_scope_region="eu"}', values: "2x61" }
      - { series: 'quicksilver_shards_complete{otel_scope_node="eu-0", otel_scope_region="eu"}', values: "31x61" }
      - { series: 'quicksilver_shards_count{otel_scope_node="us-0", otel_scope_region="us"}', values: "32x61" }
      - { series: 'quicksilver_shards_copies{otel_scope_node="us-0", otel_scope_region="us"}', values: "1x61" }
      - { series: 'quicksilver_shards_complete{otel_scope_node="us-0", otel_scope_region="us"}', values: "32x61" }
      - { series: 'quicksilver_shards_settled{otel_scope_node="eu-0", otel_scope_region="eu"}', values: "0x61" }
      - { series: 'quicksilver_shards_moved_bytes_total{otel_scope_node="eu-0", otel_scope_region="eu"}', values: "5000x61" }
      - { series: 'quicksilver_values_unavailable_total{otel_scope_node="eu-0", otel_scope_region="eu"}', values: "0+1x61" }
      - { series: 'quicksilver_values_mismatched_total{otel_scope_node="eu-0", otel_scope_region="eu"}', values: "0x30 1x30" }
    alert_rule_test:
      - alertname: QuicksilverShardCopiesMissing
        eval_time: 1h
        exp_alerts:
          - { exp_labels: { severity: warning, otel_scope_region: eu }, exp_annotations: { summary: "Region eu has shards with too few complete copies." } }
      - alertname: QuicksilverShardMoveStuck
        eval_time: 1h
        exp_alerts:
          - { exp_labels: { severity: warning, otel_scope_node: eu-0, otel_scope_region: eu }, exp_annotations: { summary: "eu-0 does not agree with its shard table, and fetches nothing." } }
      - alertname: QuicksilverValuesUnavailable
        eval_time: 1h
        exp_alerts:
          - { exp_labels: { severity: critical, otel_scope_node: eu-0, otel_scope_region: eu }, exp_annotations: { summary: "Reads fail at eu-0, because no owner and no upstream supplies their values." } }
      - alertname: QuicksilverValuesMismatched
        eval_time: 1h
        exp_alerts:
          - { exp_labels: { severity: critical, otel_scope_node: eu-0, otel_scope_region: eu }, exp_annotations: { summary: "eu-0 and another node have different values at the same revision." } }

  # The move in eu was abandoned, that in us goes on, and in ap a paused node has not seen its end. The clock of us-0 is wrong.
  - interval: 1m
    input_series:
      - { series: 'quicksilver_shards_moving{otel_scope_node="eu-0", otel_scope_region="eu"}', values: "1x61" }
      - { series: 'quicksilver_shards_settled{otel_scope_node="eu-0", otel_scope_region="eu"}', values: "1x61" }
      - { series: 'quicksilver_shards_moving{otel_scope_node="us-0", otel_scope_region="us"}', values: "1x61" }
      - { series: 'quicksilver_shards_settled{otel_scope_node="us-0", otel_scope_region="us"}', values: "0x61" }
      - { series: 'quicksilver_shards_moving{otel_scope_node="ap-0", otel_scope_region="ap"}', values: "1x61" }
      - { series: 'quicksilver_shards_settled{otel_scope_node="ap-0", otel_scope_region="ap"}', values: "1x61" }
      - { series: 'quicksilver_replication_paused{otel_scope_node="ap-0", otel_scope_region="ap"}', values: "1x61" }
      - { series: 'quicksilver_clock_skew_seconds{otel_scope_node="eu-0"}', values: "2x61" }
      - { series: 'quicksilver_clock_skew_seconds{otel_scope_node="us-0"}', values: "-60x61" }
      - { series: 'quicksilver_task_failing{otel_scope_node="eu-0", task="scrub"}', values: "0x61" }
      - { series: 'quicksilver_task_failing{otel_scope_node="eu-0", task="peers"}', values: "1x61" }
      - { series: 'quicksilver_audit_lag_seconds{otel_scope_node="hub-0"}', values: "0+60x61" }
      - { series: 'quicksilver_audit_lag_seconds{otel_scope_node="hub-1"}', values: "50x61" }
      - { series: 'quicksilver_rollouts_held{otel_scope_node="hub-0"}', values: "1x61" }
      - { series: 'quicksilver_rollouts_undecided{otel_scope_node="hub-0"}', values: "1x61" }
    alert_rule_test:
      - alertname: QuicksilverShardMoveUnfinished
        eval_time: 1h
        exp_alerts:
          - { exp_labels: { severity: warning, otel_scope_region: eu }, exp_annotations: { summary: "Region eu has a move of shards that was not finished." } }
      - alertname: QuicksilverRolloutHeld
        eval_time: 1h
        exp_alerts:
          - { exp_labels: { severity: warning }, exp_annotations: { summary: "A change of a staged keyspace was taken back." } }
      - alertname: QuicksilverRolloutUndecided
        eval_time: 1h
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "A change of a staged keyspace shows signs of harm, and waits for a person." }
      - alertname: QuicksilverAuditLagHigh
        eval_time: 1h
        exp_alerts:
          - { exp_labels: { severity: warning, otel_scope_node: hub-0 }, exp_annotations: { summary: "The audit trail of hub-0 lags." } }
      - alertname: QuicksilverTaskFailing
        eval_time: 1h
        exp_alerts:
          - exp_labels: { severity: warning, otel_scope_node: eu-0, task: peers }
            exp_annotations: { summary: "The background task peers of eu-0 keeps failing." }
      - alertname: QuicksilverClockSkew
        eval_time: 1h
        exp_alerts:
          - { exp_labels: { severity: warning, otel_scope_node: us-0 }, exp_annotations: { summary: "The hub's time differs from the clock of us-0. If it is ahead, run qs hub correct-time." } }

  # Region eu gets no changes, and the certificate of an application ends tomorrow.
  - interval: 1m
    input_series:
      - { series: 'quicksilver_degraded{otel_scope_node="eu-0", otel_scope_region="eu"}', values: "1x61" }
      - { series: 'quicksilver_degraded{otel_scope_node="us-0", otel_scope_region="us"}', values: "0x61" }
      - { series: 'quicksilver_access_expires_seconds{otel_scope_node="eu-0", caller="shop", cause="certificate"}', values: "86400x61" }
      - { series: 'quicksilver_access_expires_seconds{otel_scope_node="hub-0", caller="guest", cause="rights"}', values: "3600x61" }
    alert_rule_test:
      - alertname: QuicksilverDegraded
        eval_time: 1h
        exp_alerts:
          - exp_labels: { severity: critical, otel_scope_region: eu }
            exp_annotations: { summary: "Writes do not reach a node of region eu. Run qs status for the cause." }
      - alertname: QuicksilverAccessExpires
        eval_time: 1h
        exp_alerts:
          - exp_labels: { severity: warning, caller: shop }
            exp_annotations: { summary: "The certificate of application shop expires in 1d 0h 0m 0s." }

  # Planned events: five members restart in turn, and a region is paused.
  - interval: 1m
    input_series:
      - { series: 'quicksilver_raft_members{otel_scope_node="hub-0"}', values: "5x40" }
      - { series: 'quicksilver_raft_term{otel_scope_node="hub-0"}', values: "1x19 stale _ 2 3 4 5 6x14" }
      - { series: 'quicksilver_lag_seconds{otel_scope_node="eu-0", source="hub-0"}', values: "0+60x40" }
      - { series: 'quicksilver_lag_planned{otel_scope_node="eu-0"}', values: "1x40" }
    promql_expr_test:
      - { expr: 'last_over_time(ALERTS{alertname=~"Quicksilver(ElectionsFrequent|LagHigh)"}[40m])', eval_time: 40m }

  # Beside a healthy staging cluster, the whole hub of production is down for hours, and the targets of a third cluster vanish.
  - interval: 1m
    input_series:
      - { series: 'quicksilver_raft_leader{job="production"}', values: "1x9 stale" }
      - { series: 'quicksilver_revision{job="production"}', values: "1x9 stale" }
      - { series: 'up{job="production"}', values: "1x9 0x180" }
      - { series: 'quicksilver_raft_leader{job="vanished"}', values: "1x9 stale" }
      - { series: 'quicksilver_raft_leader{job="staging"}', values: "1x180" }
    promql_expr_test:
      - expr: &down count by (job) (ALERTS{alertstate="firing", alertname=~"Quicksilver(NoLeader|NodeDown)"})
        eval_time: 1h
        exp_samples: [{ labels: '{job="production"}', value: 2 }, { labels: '{job="vanished"}', value: 1 }]
      - { expr: *down, eval_time: 3h, exp_samples: [{ labels: '{job="production"}', value: 2 }] }

  # Certificates of an hour that are renewed after 40 minutes or never, and two of a year.
  - interval: 1m
    input_series:
      - { series: 'quicksilver_certificate_expires_seconds{otel_scope_node="renewed"}', values: "3600-60x39 3600-60x39" }
      - { series: 'quicksilver_certificate_lifetime_seconds{otel_scope_node="renewed"}', values: "3600x79" }
      - { series: 'quicksilver_certificate_expires_seconds{otel_scope_node="failing"}', values: "3600-60x79" }
      - { series: 'quicksilver_certificate_lifetime_seconds{otel_scope_node="failing"}', values: "3600x79" }
      - { series: 'quicksilver_certificate_expires_seconds{otel_scope_node="far"}', values: "1300000x79" }
      - { series: 'quicksilver_certificate_lifetime_seconds{otel_scope_node="far"}', values: "31536000x79" }
      - { series: 'quicksilver_certificate_expires_seconds{otel_scope_node="near"}', values: "1200000x79" }
      - { series: 'quicksilver_certificate_lifetime_seconds{otel_scope_node="near"}', values: "31536000x79" }
    promql_expr_test:
      - expr: group by (otel_scope_node) (last_over_time(ALERTS{alertstate="firing", alertname="QuicksilverCertificateExpires"}[1h]))
        eval_time: 50m
        exp_samples:
          - { labels: '{otel_scope_node="failing"}', value: 1 }
          - { labels: '{otel_scope_node="near"}', value: 1 }
