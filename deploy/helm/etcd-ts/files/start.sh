#!/bin/sh
# Starts the member of this pod; the arguments go to etcd. membership.mjs explains how a pod bootstraps, joins or leaves the cluster.
set -eu
membership="$(dirname "$0")/membership.mjs"
flags=$(mktemp)

# As PID 1, the shell would ignore SIGTERM while the pod waits for the cluster.
trap 'kill "$!"; exit 143' TERM INT
node "$membership" prepare >"$flags" &
wait "$!"
trap - TERM INT

# Runs beside etcd, which takes over this shell's PID. Between runs it uses no memory.
(
  while kill -0 "$$" 2>/dev/null; do
    node "$membership" reconcile || true
    sleep 60
  done
) &

# The flags contain no spaces.
# shellcheck disable=SC2046
exec etcd $(cat "$flags" && rm "$flags") "$@"
