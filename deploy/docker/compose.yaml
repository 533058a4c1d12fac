# Three members on one host, without TLS, reachable on the host's loopback interface:
#
#   docker compose -f deploy/docker/compose.yaml up --build --wait
name: etcd-ts

x-member: &member
  image: etcd-ts
  pull_policy: never
  command:
    - --data-dir=/var/lib/etcd/data
    - --listen-client-urls=http://0.0.0.0:2379
    - --listen-peer-urls=http://0.0.0.0:2380
    - --join=http://etcd-1:2380,http://etcd-2:2380,http://etcd-3:2380
    - --bootstrap-expect=3
    - --auto-compaction-retention=1h
  healthcheck:
    test: [CMD, etcdctl, endpoint, health]
    interval: 10s
    start_period: 30s
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  etcd-1:
    <<: *member
    build: { context: ../.., dockerfile: deploy/docker/Dockerfile }
    environment:
      ETCD_NAME: etcd-1
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd-1:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd-1:2379
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["etcd-1:/var/lib/etcd"]
  etcd-2:
    <<: *member
    environment:
      ETCD_NAME: etcd-2
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd-2:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd-2:2379
    ports: ["127.0.0.1:22379:2379"]
    volumes: ["etcd-2:/var/lib/etcd"]
  etcd-3:
    <<: *member
    environment:
      ETCD_NAME: etcd-3
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd-3:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd-3:2379
    ports: ["127.0.0.1:32379:2379"]
    volumes: ["etcd-3:/var/lib/etcd"]

volumes:
  etcd-1:
  etcd-2:
  etcd-3:
