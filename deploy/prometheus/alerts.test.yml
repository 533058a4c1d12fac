# Each alert gets two clusters: it must fire for the job "etcd", and stay silent for every other job.
rule_files: [alerts.yml]
tests:
  - name: EtcdMemberDown
    interval: 1m
    input_series:
      - { series: 'up{job="etcd", instance="a"}', values: 0x30 }
      - { series: 'up{job="etcd-healthy", instance="a"}', values: 1x30 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdMemberDown", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdQuorumLost
    interval: 1m
    input_series:
      - { series: 'up{job="etcd", instance="a"}', values: 1x30 }
      - { series: 'up{job="etcd", instance="b"}', values: 0x30 }
      - { series: 'up{job="etcd", instance="c"}', values: 0x30 }
      - { series: 'up{job="etcd-healthy", instance="a"}', values: 1x30 }
      - { series: 'up{job="etcd-healthy", instance="b"}', values: 1x30 }
      - { series: 'up{job="etcd-healthy", instance="c"}', values: 0x30 }
      - { series: 'up{job="etcd-journal", instance="a"}', values: 1x30 }
      - { series: 'up{job="etcd-journal", instance="b"}', values: 0x30 }
      - { series: 'etcd_journal_servers{job="etcd-journal", instance="a"}', values: 1x30 }
      - { series: 'up{job="etcd-witness", instance="a"}', values: 1x30 }
      - { series: 'up{job="etcd-witness", instance="b"}', values: 0x30 }
      - { series: 'etcd_witness_degraded{job="etcd-witness", instance="a"}', values: 1x30 }
      - { series: 'etcd_server_is_leader{job="etcd-witness", instance="a"}', values: 1x30 }
      - { series: 'etcd_witness_degraded{job="etcd", instance="a"}', values: 1x30 }
      - { series: 'etcd_server_is_leader{job="etcd", instance="a"}', values: 0x30 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdQuorumLost", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdNoLeader
    interval: 1m
    input_series:
      - { series: 'etcd_server_has_leader{job="etcd", instance="a"}', values: 0x30 }
      - { series: 'etcd_server_has_leader{job="etcd-healthy", instance="a"}', values: 1x30 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdNoLeader", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdLeaderChanges
    interval: 1m
    input_series:
      - { series: 'etcd_server_leader_changes_seen_total{job="etcd", instance="a"}', values: 0+1x30 }
      - { series: 'etcd_server_leader_changes_seen_total{job="etcd-healthy", instance="a"}', values: 1x20 2x10 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdLeaderChanges", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdFailedProposals
    interval: 1m
    input_series:
      - { series: 'etcd_server_proposals_failed_total{job="etcd", instance="a"}', values: 0+1x30 }
      - { series: 'etcd_server_proposals_failed_total{job="etcd-healthy", instance="a"}', values: 0x27 4x3 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdFailedProposals", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdDisconnectedPeers
    interval: 1m
    input_series:
      - { series: 'etcd_network_disconnected_peers_total{job="etcd", instance="a"}', values: 0+1x30 }
      - { series: 'etcd_network_disconnected_peers_total{job="etcd-healthy", instance="a"}', values: 1x20 2x10 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdDisconnectedPeers", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdSlowDisk
    interval: 1m
    input_series:
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="a", le="0.008"}', values: 0+90x30 }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="a", le="0.064"}', values: 0+100x30 }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="a", le="+Inf"}', values: 0+100x30 }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd-healthy", instance="a", le="0.008"}', values: 0+100x30 }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd-healthy", instance="a", le="+Inf"}', values: 0+100x30 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdSlowDisk", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdSlowNetwork
    interval: 1m
    input_series:
      - { series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="a", le="0.0512"}', values: 0+90x30 }
      - { series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="a", le="0.4096"}', values: 0+100x30 }
      - { series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="a", le="+Inf"}', values: 0+100x30 }
      - { series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="etcd-healthy", instance="a", le="0.0512"}', values: 0+100x30 }
      - { series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="etcd-healthy", instance="a", le="+Inf"}', values: 0+100x30 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdSlowNetwork", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdNearQuota
    interval: 1m
    input_series:
      - { series: 'etcd_server_quota_backend_used_bytes{job="etcd", instance="a"}', values: 90x30 }
      - { series: 'etcd_server_quota_backend_bytes{job="etcd", instance="a"}', values: 100x30 }
      - { series: 'etcd_server_quota_backend_used_bytes{job="etcd-healthy", instance="a"}', values: 70x30 }
      - { series: 'etcd_server_quota_backend_bytes{job="etcd-healthy", instance="a"}', values: 100x30 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdNearQuota", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdSheddingLoad
    interval: 1m
    input_series:
      - { series: 'etcd_server_memory_shed_total{job="etcd", instance="a"}', values: 0+1x30 }
      - { series: 'etcd_server_memory_shed_total{job="etcd-healthy", instance="a"}', values: 7x30 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdSheddingLoad", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdFileDescriptors
    interval: 1m
    input_series:
      - { series: 'process_open_fds{job="etcd", instance="a"}', values: 90x30 }
      - { series: 'process_max_fds{job="etcd", instance="a"}', values: 100x30 }
      - { series: 'process_open_fds{job="etcd-healthy", instance="a"}', values: 10x30 }
      - { series: 'process_max_fds{job="etcd-healthy", instance="a"}', values: 100x30 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdFileDescriptors", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdPrefixNearQuota
    interval: 1m
    input_series:
      - { series: 'etcd_server_prefix_quota_utilization_max{job="etcd", instance="a"}', values: 0.9x30 }
      - { series: 'etcd_server_prefix_quota_utilization_max{job="etcd-healthy", instance="a"}', values: 0.7x30 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdPrefixNearQuota", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdRateLimited
    interval: 1m
    input_series:
      - { series: 'etcd_server_rate_limit_rejected_total{job="etcd", instance="a"}', values: 0+1x30 }
      - { series: 'etcd_server_rate_limit_rejected_total{job="etcd-healthy", instance="a"}', values: 0x27 4x3 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdRateLimited", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdAuditLogFailing
    interval: 1m
    input_series:
      - { series: 'etcd_audit_log_failing{job="etcd", instance="a"}', values: 1x30 }
      - { series: 'etcd_audit_log_failing{job="etcd-healthy", instance="a"}', values: 0x30 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdAuditLogFailing", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdAuditLinesLost
    interval: 1m
    input_series:
      - { series: 'etcd_audit_lines_dropped_total{job="etcd", instance="a"}', values: 0x10 5x20 }
      - { series: 'etcd_audit_lines_dropped_total{job="etcd-healthy", instance="a"}', values: 5x30 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdAuditLinesLost", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdBackupBehind
    interval: 1m
    input_series:
      - { series: 'etcd_backup_lag_seconds{job="etcd", instance="a"}', values: 0+60x30 }
      - { series: 'etcd_server_has_leader{job="etcd", instance="a"}', values: 1x30 }
      - { series: 'etcd_backup_lag_seconds{job="etcd", instance="cut-off"}', values: 0x30 }
      - { series: 'etcd_server_has_leader{job="etcd", instance="cut-off"}', values: 0x30 }
      - { series: 'etcd_backup_lag_seconds{job="etcd-healthy", instance="a"}', values: 1x30 }
      - { series: 'etcd_server_has_leader{job="etcd-healthy", instance="a"}', values: 1x30 }
      - { series: 'etcd_backup_lag_seconds{job="etcd-healthy", instance="b"}', values: 0+60x30 }
      - { series: 'etcd_server_has_leader{job="etcd-healthy", instance="b"}', values: 1x30 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdBackupBehind", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdBackupFailing
    interval: 1m
    input_series:
      - { series: 'etcd_backup_failing{job="etcd", instance="a"}', values: 1x30 }
      - { series: 'etcd_backup_failing{job="etcd-healthy", instance="a"}', values: 0x27 1x3 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdBackupFailing", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdBackupNotConfigured
    interval: 1m
    input_series:
      - { series: 'etcd_server_has_leader{job="etcd", instance="a"}', values: 1x30 }
      - { series: 'etcd_server_has_leader{job="etcd", instance="b"}', values: 1x30 }
      - { series: 'etcd_backup_failing{job="etcd", instance="a"}', values: 0x30 }
      - { series: 'etcd_server_has_leader{job="etcd-healthy", instance="a"}', values: 1x30 }
      - { series: 'etcd_backup_failing{job="etcd-healthy", instance="a"}', values: 0x30 }
      - { series: 'etcd_server_has_leader{job="etcd-without-backup", instance="a"}', values: 1x30 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdBackupNotConfigured", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdBackupGap
    interval: 1m
    input_series:
      - { series: 'etcd_backup_gaps_total{job="etcd", instance="a"}', values: 0x10 1x20 }
      - { series: 'etcd_backup_gaps_total{job="etcd-healthy", instance="a"}', values: 1x30 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdBackupGap", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdRestored
    interval: 1m
    input_series:
      - { series: 'etcd_backup_restore_timestamp_seconds{job="etcd", instance="a"}', values: 0x10 600x20 }
      - { series: 'etcd_backup_restore_timestamp_seconds{job="etcd-healthy", instance="a"}', values: 0x30 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdRestored", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdReplicaBehind
    interval: 1m
    input_series:
      - { series: 'etcd_replica_lag_seconds{job="etcd", instance="a"}', values: 0+60x30 }
      - { series: 'etcd_replica_lag_seconds{job="etcd-healthy", instance="a"}', values: 0+60x30 }
      - { series: 'etcd_replica_read_only{job="etcd", instance="a"}', values: 1x30 }
      - { series: 'etcd_replica_read_only{job="etcd-healthy", instance="a"}', values: 0x30 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdReplicaBehind", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdReplicaFailing
    interval: 1m
    input_series:
      - { series: 'etcd_replica_failing{job="etcd", instance="a"}', values: 1x30 }
      - { series: 'etcd_replica_failing{job="etcd-healthy", instance="a"}', values: 0x27 1x3 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdReplicaFailing", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdWitnessFailing
    interval: 1m
    input_series:
      - { series: 'etcd_witness_failing{job="etcd", instance="a"}', values: 1x30 }
      - { series: 'etcd_witness_failing{job="etcd-healthy", instance="a"}', values: 0x29 1 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdWitnessFailing", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdWitnessDegraded
    interval: 1m
    input_series:
      - { series: 'etcd_witness_degraded{job="etcd", instance="a"}', values: 1x30 }
      - { series: 'etcd_witness_degraded{job="etcd-healthy", instance="a"}', values: 0x27 1x3 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdWitnessDegraded", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdJournalNotWritable
    interval: 1m
    input_series:
      - { series: 'etcd_journal_writable{job="etcd", instance="a"}', values: 0x30 }
      - { series: 'etcd_journal_writable{job="etcd-healthy", instance="a"}', values: 1x29 0 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdJournalNotWritable", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdJournalFailing
    interval: 1m
    input_series:
      - { series: 'etcd_journal_failures_total{job="etcd", instance="a"}', values: 0+1x30 }
      - { series: 'etcd_journal_failures_total{job="etcd-healthy", instance="a"}', values: 0x27 40x3 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdJournalFailing", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdSlowJournal
    interval: 1m
    input_series:
      - { series: 'etcd_journal_append_duration_seconds_bucket{job="etcd", instance="a", le="0.064"}', values: 0+90x30 }
      - { series: 'etcd_journal_append_duration_seconds_bucket{job="etcd", instance="a", le="0.512"}', values: 0+100x30 }
      - { series: 'etcd_journal_append_duration_seconds_bucket{job="etcd", instance="a", le="+Inf"}', values: 0+100x30 }
      - { series: 'etcd_journal_append_duration_seconds_bucket{job="etcd-healthy", instance="a", le="0.064"}', values: 0+100x30 }
      - { series: 'etcd_journal_append_duration_seconds_bucket{job="etcd-healthy", instance="a", le="+Inf"}', values: 0+100x30 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdSlowJournal", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdCertificateExpiresSoon
    interval: 1m
    input_series:
      - { series: 'etcd_tls_certificate_expiration_timestamp_seconds{job="etcd", instance="a"}', values: 2400000x30 }
      - { series: 'etcd_tls_certificate_expiration_timestamp_seconds{job="etcd-healthy", instance="a"}', values: 2500000x30 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdCertificateExpiresSoon", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdCertificateExpiring
    interval: 1m
    input_series:
      - { series: 'etcd_tls_certificate_expiration_timestamp_seconds{job="etcd", instance="a"}', values: 250000x30 }
      - { series: 'etcd_tls_certificate_expiration_timestamp_seconds{job="etcd-healthy", instance="a"}', values: 270000x30 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdCertificateExpiring", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdTlsFileUnusable
    interval: 1m
    input_series:
      - { series: 'etcd_tls_unusable_files{job="etcd", instance="a"}', values: 1x30 }
      - { series: 'etcd_tls_unusable_files{job="etcd-healthy", instance="a"}', values: 0x28 1x2 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdTlsFileUnusable", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
  - name: EtcdRevocationsDiffer
    interval: 1m
    input_series:
      - { series: 'etcd_tls_revocations{job="etcd", instance="a", port="client"}', values: 1x30 }
      - { series: 'etcd_tls_revocations{job="etcd", instance="b", port="client"}', values: 0x30 }
      - { series: 'etcd_tls_revocations{job="etcd-healthy", instance="a", port="client"}', values: 2x30 }
      - { series: 'etcd_tls_revocations{job="etcd-healthy", instance="b", port="client"}', values: 2x30 }
      - { series: 'etcd_tls_revocations{job="etcd-healthy", instance="b", port="peer"}', values: 0x30 }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="EtcdRevocationsDiffer", alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{job="etcd"}', value: 1 }]
