/** Generates a user's `env` file, which points `etcdctl` at the cluster and at the certificates next to the file. */
import { type ClusterRecord, membersOf, type User } from "./cluster-record.ts";
import { clientUrlOf } from "./hosts.ts";

/** Returns the shell command that sets the endpoints of all members. */
export function endpointsLine(record: ClusterRecord): string {
  return `export ETCDCTL_ENDPOINTS='${membersOf(record).map(clientUrlOf).join(",")}'`;
}

/**
 * Returns a user's `env` script, for any POSIX shell. POSIX gives a sourced file no way to learn its own path, so the
 * script tries several shell-specific candidates, and takes the first file that contains the script's title line.
 */
export function userEnvironment(record: ClusterRecord, { folder }: User): string {
  const title = `# etcdctl settings: ${folder} of ${record.settings.name}`;
  return `${title}
# Load them into your shell with: . PATH/env

# Finds this file: in bash, in zsh, in dash or BusyBox on Linux, or else in the working directory.
etcd_tls=
for etcd_env in "\${BASH_SOURCE:-}" "$0" /proc/$$/fd/10 /proc/$$/fd/11 /proc/$$/fd/12 ./env; do
  if [ -f "$etcd_env" ] && grep -qsxF -- '${title}' "$etcd_env"; then
    etcd_tls=$(dirname -- "$(readlink -f -- "$etcd_env")")/tls
    break
  fi
done

if [ -z "$etcd_tls" ]; then
  echo "This shell cannot locate the env file. Change to its folder, and run: . ./env" >&2
  return 1
fi

${endpointsLine(record)}
export ETCDCTL_CACERT="$etcd_tls/ca.crt"
export ETCDCTL_CERT="$etcd_tls/client.crt"
export ETCDCTL_KEY="$etcd_tls/client.key"
unset etcd_env etcd_tls
`;
}
