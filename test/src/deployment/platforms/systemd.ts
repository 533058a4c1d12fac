/**
 * Boots systemd in a container without a network, and runs the unit in it with a member's folder from `etcdutl init`.
 */
import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { output } from "../deploy/index.ts";
import type { ReleaseFiles } from "./release-files.ts";
import { debian, debianRoot } from "./tools.ts";

/** The steps of docs/deploy.md and docs/init.md, and then a crash and a restart. */
const steps = `set -ex
cd /opt/etcd-ts
ln -sf "$PWD/etcd" "$PWD/etcdctl" "$PWD/etcdutl" /usr/local/bin/
useradd --system --no-create-home etcd
cp deploy/systemd/etcd-ts.service /etc/systemd/system/

cd /root
etcdutl init cluster m1=127.0.0.1
cp -r cluster/m1/. /var/lib/etcd
chown -R etcd: /var/lib/etcd
echo ETCD_CONFIG_FILE=/var/lib/etcd/etcd.yaml > /etc/default/etcd-ts
systemctl enable --now etcd-ts

. cluster/admin/env
export ETCDCTL_DIAL_TIMEOUT=60s ETCDCTL_COMMAND_TIMEOUT=60s
etcdctl put key value
etcdctl user add user:password
etcdctl defrag
etcdctl snapshot save snapshot.db

property() { systemctl show --value --property "$1" etcd-ts; }
grep -E '^Seccomp:\\s+2' "/proc/$(property MainPID)/status"
kill -KILL "$(property MainPID)"
until [ "$(property NRestarts) $(property ActiveState)" = "1 active" ]; do sleep 1; done
test "$(etcdctl get key --print-value-only)" = value

systemctl stop etcd-ts
test "$(property Result)" = success
touch /passed
`;

const checkUnit = `[Service]
Type=simple
ExecStart=/bin/bash /steps
ExecStopPost=/bin/sh -c 'journalctl --unit etcd-ts --lines 30 >>/steps.log; systemctl poweroff --force --no-block'
StandardOutput=append:/steps.log
RuntimeMaxSec=480
`;

/** Checks that the member becomes ready inside the unit's sandbox, is restarted after a crash, and stops cleanly. */
export async function checkUnderSystemd(dir: string, { unpacked }: ReleaseFiles): Promise<void> {
  await debian("systemd-container");
  const root = join(dir, "root");
  await output(["cp", "-a", await debianRoot(), root]);
  mkdirSync(join(root, "opt/etcd-ts"));
  writeFileSync(join(root, "steps"), steps);
  writeFileSync(join(root, "etc/systemd/system/check.service"), checkUnit);

  const isolation = ["--private-network", "--register=no", "--keep-unit", "--resolv-conf=off", "--timezone=off"];
  const container = [`--directory=${root}`, `--bind-ro=${unpacked}:/opt/etcd-ts`, "--console=pipe", ...isolation];
  await output(["unshare", "--mount", "systemd-nspawn", ...container, "--boot", "--", "--unit=check.service"]);

  assert.ok(existsSync(join(root, "passed")), readFileSync(join(root, "steps.log"), "utf8"));
}
