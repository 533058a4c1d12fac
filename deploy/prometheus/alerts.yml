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
      - alert: EtcdQuorumLost
        expr: 'sum by (job) (up{job=~".*etcd.*"}) <= count by (job) (up{job=~".*etcd.*"}) / 2'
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
          description: Check that the member can reach its peers and that a majority of them runs.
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
