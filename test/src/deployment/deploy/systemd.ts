/** Checks the systemd unit with `systemd-analyze`, which needs no running systemd. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { workingTree } from "../../upgrade/index.ts";
import { deployDir, output } from "./programs.ts";

/** Checks that the systemd unit causes no warning, and has an exposure level of at most 2.0 out of 10. */
export async function checkSystemdUnit(dir: string): Promise<void> {
  const unit = join(dir, "etcd-ts.service");
  const text = readFileSync(join(deployDir, "systemd/etcd-ts.service"), "utf8");
  writeFileSync(unit, text.replace("/usr/local/bin", join(workingTree, "bin")));
  // Check the output, because an unknown setting causes only a warning and exit code 0.
  assert.doesNotMatch(await output(["sh", "-c", 'systemd-analyze verify "$0" 2>&1', unit]), /etcd-ts/);
  await output(["systemd-analyze", "security", "--offline=true", "--threshold=20", unit]);
}
