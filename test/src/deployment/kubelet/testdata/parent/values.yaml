password: ""
etcd:
  enabled: true
