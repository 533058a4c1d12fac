#!/usr/bin/env bash
# Fails with the reason if the kernel or the privileges cannot support the cluster of cluster.sh. Leaves nothing behind.
set -eu
fail() { echo "this machine cannot run a kubelet: $1"; exit 1; }

if [ $# -eq 0 ]; then
  [ "$(id -u)" -eq 0 ] || fail "it needs root"
  [ "$(uname -m)" = x86_64 ] || fail "it needs amd64"
  folder=$(mktemp -d)
  trap 'rm -rf "$folder"' EXIT
  unshare --net --mount --pid --uts --fork --mount-proc bash "$0" "$folder"
  exit
fi

cd "$1"
mkdir lower upper work merged
mount -t overlay -o lowerdir=lower,upperdir=upper,workdir=work overlay merged || fail "it needs overlayfs in $1"

{ ip link add bridge0 type bridge && ip link add near type veth peer name far; } || fail "it needs bridges and veth devices"
iptables -t nat -A OUTPUT -m statistic --mode random --probability 0.5 -j DNAT --to-destination 10.99.0.1 ||
  fail "it needs NAT rules"

[ -w /sys/fs/cgroup/memory/cgroup.procs ] || [ -w /sys/fs/cgroup/cgroup.procs ] || fail "it needs writable cgroups"
[ -r /dev/kmsg ] || fail "it needs /dev/kmsg"
