# Values of the etcd-ts chart for Milvus, with the settings of Milvus's chart. That chart connects without TLS or a password, so
# consider networkPolicy. docs/bitnami.md has Milvus's own values.
fullnameOverride: milvus-etcd
tls:
  enabled: false
autoCompactionRetention: "1000"
extraArgs:
  - --auto-compaction-mode=revision
  - --quota-backend-bytes=4294967296
  - --heartbeat-interval=500
  - --election-timeout=2500
