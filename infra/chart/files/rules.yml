# Alerts for Prometheus. Each has a section in docs/troubleshooting.md.
# A site is the nodes whose labels cluster, namespace, job and helm_release are equal. A hub can be spread over several sites.
groups:
  - name: quicksilver
    rules:
      # Sites have the same hub if they have the same label history here. Nodes that are down count for a day.
      - record: quicksilver:site_hub
        expr: group by (cluster, namespace, job, helm_release, history) (last_over_time(quicksilver_history[1d]))
      - alert: QuicksilverNoLeader
        # A hub whose members are all down has no series, so the last hour tells which sites have one. After that, the alert goes on
        # while its site has any target.
        expr: >-
          (group by (cluster, namespace, job, helm_release) (last_over_time(quicksilver_raft_leader[1h])
            or (ALERTS{alertname="QuicksilverNoLeader"} and on (cluster, namespace, job, helm_release) (up or quicksilver_revision)))
          unless on (cluster, namespace, job, helm_release) (quicksilver_raft_leader == 1 or quicksilver_raft_has_leader == 1)
          unless on (cluster, namespace, job, helm_release) (quicksilver:site_hub and on (history) (quicksilver:site_hub
            and on (cluster, namespace, job, helm_release) (quicksilver_raft_leader == 1 or quicksilver_raft_has_leader == 1))))
          or on () absent(quicksilver_raft_leader == 1 or quicksilver_raft_has_leader == 1)
        for: 30s
        labels: { severity: critical }
        annotations: { summary: The hub has no leader. Writes fail; regions still serve reads. }
      - alert: QuicksilverHubDegraded
        expr: >-
          max by (cluster, namespace, job, helm_release) (quicksilver_raft_members) < 3
          or min by (cluster, namespace, job, helm_release) (quicksilver_raft_has_leader) == 0
          or max by (cluster, namespace, job, helm_release) (quicksilver_raft_members_answering > 0)
          < max by (cluster, namespace, job, helm_release) (quicksilver_raft_members)
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "A hub member does not run, or there are fewer than three. Remove this alert for a hub of one." }
      - alert: QuicksilverNodeDown
        # In a job with another name, a target is a node if it has had a node's metrics.
        expr: >-
          up{job="quicksilver"} == 0
          or (up == 0 and on (cluster, job, instance) (last_over_time(quicksilver_revision[1h]) or ALERTS{alertname="QuicksilverNodeDown"}))
        for: 2m
        labels: { severity: warning }
        annotations: { summary: "The node at {{ $labels.instance }} does not run, or gives Prometheus no metrics." }
      - alert: QuicksilverRegionDown
        # Pods that cannot be scheduled are no targets, and a lost Kubernetes cluster takes its collector with it. So neither has a
        # series up. The first metric is one that every node has, and no embedded replica.
        expr: >-
          group by (cluster, namespace, job, helm_release, otel_scope_region)
          (last_over_time(quicksilver_logs_dropped_total[1h])
            unless on (cluster, namespace, job, otel_scope_node) last_over_time(quicksilver_raft_leader[1h]))
          unless group by (cluster, namespace, job, helm_release, otel_scope_region) (quicksilver_revision)
        for: 5m
        labels: { severity: critical }
        annotations: { summary: "No node of region {{ $labels.otel_scope_region }} gives Prometheus metrics." }
      - alert: QuicksilverReplicationStopped
        expr: quicksilver_replication_state == 4
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.otel_scope_node }} stopped replicating and needs an operator." }
      - alert: QuicksilverDisconnected
        expr: avg_over_time(quicksilver_upstream_connected[5m]) < 0.5
        # Not for one that is asked for the first time while it still connects.
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.otel_scope_node }} has no lasting connection to an upstream." }
      - alert: QuicksilverLagHigh
        # One that changes its upstream all the time would begin anew each time.
        expr: >-
          max without (source) (quicksilver_lag_seconds) > 30
          unless (quicksilver_lag_planned == 1 or quicksilver_replication_paused == 1)
        for: 2m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.otel_scope_node }} last caught up with the hub {{ $value | humanizeDuration }} ago." }
      - alert: QuicksilverDiskLow
        expr: quicksilver_disk_free_bytes < 5 * 1024 * 1024 * 1024 or quicksilver_disk_free_bytes < 2 * quicksilver_disk_min_free_bytes
        for: 5m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.otel_scope_node }} has {{ $value | humanize1024 }}B of free disk space." }
      - alert: QuicksilverWritesStalled
        expr: rate(quicksilver_storage_stalls_seconds_total[5m]) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.otel_scope_node }} delays writes, because its disk or CPU cannot keep up with compactions." }
      - alert: QuicksilverCorruption
        expr: quicksilver_scrub_damaged == 1
        for: 5m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.otel_scope_node }} has corrupted data." }
      - alert: QuicksilverCertificateExpires
        # Programs renew a certificate before the last quarter of its lifetime.
        expr: >-
          quicksilver_certificate_expires_seconds < 14 * 24 * 3600
          unless quicksilver_certificate_expires_seconds > quicksilver_certificate_lifetime_seconds / 4
        labels: { severity: warning }
        annotations: { summary: "The certificate of {{ $labels.otel_scope_node }} expires in {{ $value | humanizeDuration }}." }
      - alert: QuicksilverRequestsRejected
        expr: >-
          rate(quicksilver_sequencer_refused_total[5m]) > 0
          or rate(quicksilver_reads_refused_total[5m]) > 0
          or rate(quicksilver_polls_refused_total[5m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.otel_scope_node }} is overloaded and rejects requests." }
      - alert: QuicksilverSnapshotsRepeated
        expr: increase(quicksilver_replication_bootstraps_total[1h]) > 2
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.otel_scope_node }} installs one snapshot after the other." }
      - alert: QuicksilverPagesRejected
        expr: increase(quicksilver_replication_refused_total[15m]) > 3
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.otel_scope_node }} rejects what its upstream sends." }
      - alert: QuicksilverElectionsFrequent
        # When the members restart in turn, each can cause one election.
        expr: >-
          max by (cluster, namespace, job, helm_release) (quicksilver_raft_term)
          - max by (cluster, namespace, job, helm_release) (quicksilver_raft_term offset 15m)
          > (max by (cluster, namespace, job, helm_release) (quicksilver_raft_members) > 3
          or 3 * group by (cluster, namespace, job, helm_release) (quicksilver_raft_term))
        labels: { severity: warning }
        annotations: { summary: The hub changes its leader often. Writes stall at each election. }
      - alert: QuicksilverBackupOld
        # For hourly backups. Each node knows only of those that were taken from it.
        expr: >-
          ((min by (cluster, namespace, job, helm_release) (quicksilver_backup_age_seconds) > 2 * 3600
            or (group by (cluster, namespace, job, helm_release) (quicksilver_raft_leader)
              unless on (cluster, namespace, job, helm_release) quicksilver_backup_age_seconds))
          unless on (cluster, namespace, job, helm_release) (quicksilver:site_hub and on (history) (quicksilver:site_hub
            and on (cluster, namespace, job, helm_release) quicksilver_backup_age_seconds <= 2 * 3600)))
          or on () absent(quicksilver_backup_age_seconds)
        for: 1h
        labels: { severity: warning }
        annotations: { summary: "No backup has completed for 3 hours, or no node knows of one." }
      - alert: QuicksilverShardCopiesMissing
        expr: >-
          sum by (cluster, namespace, job, helm_release, otel_scope_region) (quicksilver_shards_complete)
          < max by (cluster, namespace, job, helm_release, otel_scope_region) (quicksilver_shards_count * quicksilver_shards_copies)
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "Region {{ $labels.otel_scope_region }} has shards with too few complete copies." }
      - alert: QuicksilverShardMoveStuck
        expr: quicksilver_shards_settled == 0 and rate(quicksilver_shards_moved_bytes_total[10m]) == 0
        for: 30m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.otel_scope_node }} does not agree with its shard table, and fetches nothing." }
      - alert: QuicksilverValuesUnavailable
        expr: increase(quicksilver_values_unavailable_total[5m]) > 0
        labels: { severity: critical }
        annotations: { summary: "Reads fail at {{ $labels.otel_scope_node }}, because no owner and no upstream supplies their values." }
      - alert: QuicksilverValuesMismatched
        expr: increase(quicksilver_values_mismatched_total[1h]) > 0
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.otel_scope_node }} and another node have different values at the same revision." }
      - alert: QuicksilverShardMoveUnfinished
        # All running nodes are ready, and no command takes the last step. A paused node may have an old table.
        expr: >-
          max by (cluster, namespace, job, helm_release, otel_scope_region)
          (quicksilver_shards_moving unless on (cluster, namespace, job, helm_release, otel_scope_node) quicksilver_replication_paused == 1) == 1
          and min by (cluster, namespace, job, helm_release, otel_scope_region) (quicksilver_shards_settled) == 1
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "Region {{ $labels.otel_scope_region }} has a move of shards that was not finished." }
      - alert: QuicksilverRolloutHeld
        expr: max by (cluster, namespace, job, helm_release) (quicksilver_rollouts_held) > 0
        labels: { severity: warning }
        annotations: { summary: "A change of a staged keyspace was taken back." }
      - alert: QuicksilverRolloutUndecided
        expr: max by (cluster, namespace, job, helm_release) (quicksilver_rollouts_undecided) > 0
        labels: { severity: warning }
        annotations: { summary: "A change of a staged keyspace shows signs of harm, and waits for a person." }
      - alert: QuicksilverAuditLagHigh
        expr: quicksilver_audit_lag_seconds > 300
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "The audit trail of {{ $labels.otel_scope_node }} lags." }
      - alert: QuicksilverTaskFailing
        expr: quicksilver_task_failing == 1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "The background task {{ $labels.task }} of {{ $labels.otel_scope_node }} keeps failing." }
      - alert: QuicksilverClockSkew
        expr: abs(quicksilver_clock_skew_seconds) > 10
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "The hub's time differs from the clock of {{ $labels.otel_scope_node }}. If it is ahead, run qs hub correct-time." }
      - alert: QuicksilverDegraded
        expr: max by (cluster, namespace, job, helm_release, otel_scope_region) (quicksilver_degraded) == 1
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "Writes do not reach a node of region {{ $labels.otel_scope_region }}. Run qs status for the cause." }
      - alert: QuicksilverAccessExpires
        # Rights that end were limited on purpose, so only qs status announces them.
        expr: min by (cluster, namespace, job, helm_release, caller) (quicksilver_access_expires_seconds{cause="certificate"})
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "The certificate of application {{ $labels.caller }} expires in {{ $value | humanizeDuration }}." }
