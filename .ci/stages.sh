# shellcheck shell=bash disable=SC2034
# The stages of .ci/run: their order, their tools and their steps. The long suites run a sample.

# Phases run one after the other. Each is the number of stages that may run at once, and then its stages, longest first.
phases=(
  # Lint reads the whole tree, so it must not meet the temporary files of another stage.
  "1 test lint"
  # These have only generous timeouts.
  "2 installed deploy musl site faults traces"
  # These have real-time deadlines and keep the cores busy, so each has the machine to itself.
  "1 integration node-lts upgrade journal dashboard crash abuse"
  # These have real-time deadlines, but mostly wait. The simulation has no deadline, and gets the CPU time that they leave.
  "1 simulation clients conformance backup self-management witness chaos kubelet"
)

# The stage that runs beside the others of its phase. Each of its steps must use `when_idle`.
background_stage=simulation

# The tools of each stage, as .ci/tools.sh names them.
declare -A needs=(
  [abuse]="etcd node-lts"
  [backup]="curl etcd etcdctl kube-apiserver openssl rclone"
  [chaos]="etcd etcdctl ip pgbouncer postgresql"
  [clients]="curl etcd etcdctl go ip nft openssl patroni postgresql python3-etcd python3-etcd3"
  [conformance]="curl ip openssl"
  [dashboard]="chromium openssl"
  [deploy]="curl docker-compose helm ip kube-apiserver openssl postgresql promtool rclone systemd-analyze"
  [faults]="strace"
  [integration]="curl etcd etcdctl kube-apiserver kubectl logrotate nghttp openssl python3-grpc strace"
  [journal]="curl etcd etcdctl kube-apiserver openssl pgbouncer postgresql"
  [kubelet]="cni-plugins conntrack containerd coredns curl etcd etcdctl helm ip iptables kubectl kubelet openssl runc"
  [musl]="etcd"
  [node-lts]="curl etcdctl node-lts openssl"
  [self-management]="openssl"
  [simulation]="cc node-lts spin"
  [site]="chromium"
  [upgrade]="node-lts openssl postgresql"
  [witness]="etcd ip kube-apiserver minio openssl rclone"
)

# Node 20 parses NODE_EXTRA_CA_CERTS at every start, which can take longer than the command itself. The tests start
# thousands of processes, so only the suites that download packages keep that variable.
downloading_suite() { npm run --silent suite -- "$@"; }
suite() { env -u NODE_EXTRA_CA_CERTS npm run --silent suite -- "$@"; }
tests() { env -u NODE_EXTRA_CA_CERTS node scripts/test.mjs "$@"; }
export -f suite tests

on_lts() { PATH="${ETCD_TS_NODE_LTS%/*}:$PATH" "$@"; }
with_threads() { ETCD_IO_THREADS=2 on_lts "$@"; }

# The probe names what the machine lacks, where the suite would only time out.
kubelet_sample() { bash test/src/deployment/kubelet/probe.sh && downloading_suite kubelet --sample; }

stage_test() {
  step npm test --silent
}

# A simulation runs the same way on any Node, and faster on the LTS. It may wait long for CPU time.
stage_simulation() {
  local -x PATH="${ETCD_TS_NODE_LTS%/*}:$PATH" TEST_TIMEOUT_MINUTES=45
  step when_idle tests --kind simulation
  step when_idle suite sim --seed 1 --seeds 12
  step when_idle suite sim --operator --seeds 40
  step when_idle suite sim --joining --seeds 60
  step when_idle suite sim --operations --seeds 100
  step when_idle suite sim --lives --seeds 30
  step when_idle suite sim --production --quick
  step when_idle suite sim --witness-model --quick
}

stage_lint() {
  step npm run --silent lint
  step npm run --silent api -- --check
}

stage_faults() {
  step suite faults --every 11
}

# The Raft traces derive from the test files of etcd's Raft library, so they are not in this repository.
stage_traces() {
  local traces="${ETCD_TS_SHARED:-../shared}/conformance/raft"
  if [ -d "$traces" ]; then
    step suite traces "$traces"
  else
    did_not_run "there are no Raft traces in $traces"
  fi
}

stage_integration() {
  step tests --kind integration
}

# The other stages use the machine's Node. This one runs the tests that depend most on the runtime on the active LTS.
stage_node_lts() {
  step on_lts tests wire/src/adapters/ process/tls. process/client-tls. process/start-stop. lmdb/lmdb-backend. \
    test/src/features/cluster/cluster. process/daemon. process/certificate-table. process/proxy-tls.
  # A selection of only unit tests runs from the sources.
  step on_lts tests --kind unit member/raft/ client/src/rpc/
  step with_threads tests adapters/threads/ process/io-threads. process/websocket. process/client-tls. process/start-stop.
}

stage_upgrade() {
  step downloading_suite upgrade --build-only
  step suite upgrade --sample
}

stage_clients() {
  step suite clients --sample
}

stage_journal() {
  step suite journal checks
  step suite journal grpc http --sample
}

stage_deploy() {
  step downloading_suite deploy --sample
}

stage_kubelet() {
  step kubelet_sample
}

stage_conformance() {
  step suite conformance
  step suite seeds
}

stage_backup() {
  step suite backup --points 15
}

stage_dashboard() {
  step suite dashboard
}

stage_site() {
  step downloading_suite site
}

stage_musl() {
  step downloading_suite systems --sample
}

stage_installed() {
  step downloading_suite installed
  step downloading_suite service --only "rate limit stores,OpenTelemetry"
}

# Uses network namespaces, which root and most kernels allow. Without them, the suite says that it simulates the network.
stage_chaos() {
  step suite chaos --seed 1 --only "the leader,restart"
  step suite chaos --seed 1 --maintenance
  step suite chaos --seed 1 --beside "etcd --enable-v2"
  step suite journal chaos --sample --seed 1
}

stage_witness() {
  step suite witness --sample
  step suite witness --only restart
}

stage_self_management() {
  step suite self-management --sample
}

stage_crash() {
  step suite crash --seed 1 --cycles 8
}

stage_abuse() {
  step suite abuse --seed 1 --seconds 8
  step with_threads suite abuse --seed 2 --seconds 4
}
