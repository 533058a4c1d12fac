# Alert rules for a Prometheus job whose name contains "etcd". Check changes with `promtool test rules alerts.test.yml`.
groups:
  - name: etcd
    rules:
      - alert: EtcdMemberDown
        expr: 'up{job=~".*etcd.*"} == 0'
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: An etcd member is down.
          description: Restart the member, or replace it if its disk is lost.
      # Servers on a PostgreSQL journal need no quorum: for them, this fires only when all are down. With a witness, half may be down.
      - alert: EtcdQuorumLost
        expr: 'sum by (job) (up{job=~".*etcd.*"}) <= count by (job) (up{job=~".*etcd.*"}) / 2 unless on (job) (etcd_journal_servers or (etcd_witness_degraded == 1 and etcd_server_is_leader == 1))'
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Half of the etcd members or more are down.
          description: The cluster accepts no writes. Restart the members, or see quorum loss in docs/disaster-recovery.md.
      - alert: EtcdNoLeader
        expr: 'etcd_server_has_leader == 0'
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: An etcd member has no leader.
          description: Check that the member can reach its peers and that a majority of them runs. With a journal, check the database.
      - alert: EtcdLeaderChanges
        expr: 'increase(etcd_server_leader_changes_seen_total[15m]) > 3'
        labels: { severity: warning }
        annotations:
          summary: The etcd leader changes often.
          description: Disk or network latency is too high for --election-timeout.
      - alert: EtcdFailedProposals
        expr: 'increase(etcd_server_proposals_failed_total[5m]) > 0'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Writes keep failing on an etcd member.
          description: Look for leader changes, a slow disk or a lost quorum.
      - alert: EtcdDisconnectedPeers
        expr: 'increase(etcd_network_disconnected_peers_total[15m]) > 3'
        labels: { severity: warning }
        annotations:
          summary: Connections between etcd members keep breaking.
          description: Check the network between the members. A restart counts as one disconnection.
      - alert: EtcdSlowDisk
        expr: 'histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m])) > 0.01'
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The p99 WAL fsync latency is above 10 ms.
          description: Give the member a faster disk, or one of its own with --wal-dir.
      - alert: EtcdSlowNetwork
        expr: 'histogram_quantile(0.99, rate(etcd_network_peer_round_trip_time_seconds_bucket[5m])) > 0.1'
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The p99 peer round-trip latency is above 100 ms.
          description: Raise --election-timeout to at least ten times the latency.
      - alert: EtcdNearQuota
        expr: 'etcd_server_quota_backend_used_bytes / etcd_server_quota_backend_bytes > 0.8'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The etcd store uses over 80 % of its quota.
          description: Find the largest prefixes with etcdctl usage, and check that compaction runs.
      - alert: EtcdSheddingLoad
        expr: 'increase(etcd_server_memory_shed_total[5m]) > 0'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: An etcd member rejects requests at its memory limit.
          description: Find the busiest clients with etcdctl top, or raise the memory limit.
      - alert: EtcdFileDescriptors
        expr: 'process_open_fds{job=~".*etcd.*"} / process_max_fds{job=~".*etcd.*"} > 0.8'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: An etcd member uses over 80 % of its file descriptors.
          description: Look for a client that leaks connections, or raise the limit.
      # The rules from here on stay silent in a cluster that does not use the feature.
      - alert: EtcdPrefixNearQuota
        expr: 'max by (job) (etcd_server_prefix_quota_utilization_max) > 0.8'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A key prefix uses over 80 % of its quota.
          description: Find it with etcdctl quota list. At 100 %, writes that add data to it are rejected.
      - alert: EtcdRateLimited
        expr: 'increase(etcd_server_rate_limit_rejected_total[5m]) > 0'
        for: 15m
        labels: { severity: info }
        annotations:
          summary: A client keeps exceeding its rate limit.
          description: Find it with etcdctl top, and compare with etcdctl rate-limit list.
      - alert: EtcdAuditLogFailing
        expr: 'etcd_audit_log_failing == 1'
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: An etcd member cannot write its audit log.
          description: Free space on the audit log's file system. Unless --audit-log-on-failure is continue, the member refuses writes.
      - alert: EtcdAuditLinesLost
        expr: 'increase(etcd_audit_lines_dropped_total[1h]) > 0'
        labels: { severity: warning }
        annotations:
          summary: An etcd member has lost audit lines in the last hour.
          description: The audit log is incomplete for the time in which it could not be written.
      # The member with the lowest lag knows the archive best, unless it is cut off and sees no new changes.
      - alert: EtcdBackupBehind
        expr: 'min by (job) (etcd_backup_lag_seconds and etcd_server_has_leader == 1) > 60'
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: Changes older than a minute are not in the etcd backup.
          description: Run etcdctl snapshot backup-status for the error, and check the backup destination.
      - alert: EtcdBackupFailing
        expr: 'etcd_backup_failing == 1'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: An etcd member cannot write the backup, or finds that it cannot be restored.
          description: Run etcdctl snapshot backup-status against the member for the error. Another member may have taken over.
      - alert: EtcdBackupNotConfigured
        expr: '(etcd_server_has_leader unless on (job, instance) etcd_backup_failing) and on (job) etcd_backup_failing'
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: An etcd member runs without --backup-url, unlike the others.
          description: Give every member the same backup flags. This one cannot take over the backup.
      - alert: EtcdBackupGap
        expr: 'increase(etcd_backup_gaps_total[1h]) > 0'
        labels: { severity: warning }
        annotations:
          summary: The etcd backup has a gap, within which no point can be restored.
          description: See the gap with etcdutl snapshot list. Raise --max-wals to bridge longer outages of the destination.
      - alert: EtcdRestored
        expr: 'time() - max by (job) (etcd_backup_restore_timestamp_seconds > 0) < 3600'
        labels: { severity: warning }
        annotations:
          summary: The etcd cluster began from a restore or a promotion within the last hour.
          description: Writes may be lost. etcd_backup_restore_data_age_seconds shows how old the restored data was.
      - alert: EtcdReplicaBehind
        expr: 'min by (job) (etcd_replica_lag_seconds and etcd_replica_read_only == 1) > 120'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: An etcd replica is over two minutes behind its primary.
          description: Run etcdctl replica status. A promotion now would lose the changes of that time.
      - alert: EtcdReplicaFailing
        expr: 'max by (job) (etcd_replica_failing) == 1'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: An etcd replica cannot follow its primary.
          description: Run etcdctl replica status for the reason, and see docs/replicas.md.
      - alert: EtcdWitnessFailing
        expr: 'etcd_witness_failing == 1'
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: An etcd member cannot use the witness.
          description: The failure of another member may stop the cluster. Run etcdctl witness status for the reason.
      - alert: EtcdWitnessDegraded
        expr: 'max by (job) (etcd_witness_degraded) == 1'
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The etcd cluster runs on half of its members and the witness.
          description: New writes are stored only on that half, and its failure stops the cluster. Bring the other members back; see docs/witness.md.
      - alert: EtcdJournalNotWritable
        expr: 'etcd_journal_writable == 0'
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: An etcd server cannot commit to its PostgreSQL journal.
          description: Check that the database is a writable primary, and that its synchronous standbys are connected. The server's log has the cause.
      - alert: EtcdJournalFailing
        expr: 'increase(etcd_journal_failures_total[2m]) > 0'
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: An etcd server's operations on its PostgreSQL journal keep failing.
          description: Check the database and the network to it. The server's log has the error.
      - alert: EtcdSlowJournal
        expr: 'histogram_quantile(0.99, rate(etcd_journal_append_duration_seconds_bucket[5m])) > 0.1'
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The p99 latency of journal appends is above 100 ms.
          description: Check the commit latency of PostgreSQL, its synchronous standbys and the network to it.
      - alert: EtcdCertificateExpiresSoon
        expr: 'etcd_tls_certificate_expiration_timestamp_seconds - time() < 28 * 86400'
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: A certificate that etcd uses expires within 28 days.
          description: Renew it, and the clients' certificates too; no restart is needed. For a cluster from etcdutl init, see docs/certificates.md.
      - alert: EtcdCertificateExpiring
        expr: 'etcd_tls_certificate_expiration_timestamp_seconds - time() < 3 * 86400'
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: A certificate that etcd uses expires within 3 days, or has expired.
          description: New connections fail once it has expired, even while /readyz passes. Renew it now; see docs/certificates.md.
      - alert: EtcdTlsFileUnusable
        expr: 'etcd_tls_unusable_files > 0'
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: An etcd member cannot load a certificate, a key or a revocation list.
          description: It keeps the previous content, and may fail at its next start. Run etcdctl doctor for the file and the reason.
      - alert: EtcdRevocationsDiffer
        expr: 'etcd_tls_revocations < on (job, port) group_left max by (job, port) (etcd_tls_revocations)'
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: An etcd member enforces fewer certificate revocations than the others.
          description: A revoked certificate still works on it. Copy the newest revocation list to it, and run etcdctl doctor.
