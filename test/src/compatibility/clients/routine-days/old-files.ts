/**
 * Sets a member up with the files of the last release, upgrades it, and loses its disk. The steps in the judged
 * build's manual must then bring the data back.
 */
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { eventually, type Resources } from "../../../harness/index.ts";
import type { Builds, Server } from "./builds.ts";
import type { Installation, InstallationKind } from "./installations.ts";
import { readPage, type Setting, sectionOf, settingsIn } from "./manual.ts";
import { PrivateNetwork, serving } from "./private-network.ts";

/** Throws unless the restored member serves the keys of both releases. Returns the settings that the manual added. */
export async function checkOldFiles(kind: InstallationKind, builds: Builds, { dir }: Resources): Promise<string> {
  const { judged, release } = builds;
  const network = await PrivateNetwork.open();
  const installation = await kind.create({ release, network, dir, backupUrl: `file://${join(dir, "backup")}` });

  const keys = ["before-upgrade", "after-upgrade"] as const;
  await writeAndBackUp(installation, release, keys[0]);
  await writeAndBackUp(installation, judged, keys[1]);
  rmSync(installation.diskDir, { recursive: true });

  const settings = restoreSettings(kind, judged);
  await serving(await installation.start(judged, settings));

  const added = settings.map(([name, value]) => `${name}: ${value}`).join(", ") || "no setting";
  const stored = await eventually("the member responds", () =>
    installation.etcdctl(judged, "get --prefix --keys-only "),
  );
  const missing = keys.filter((key) => !stored.includes(key));
  assert(missing.length === 0, `the manual adds ${added}, and the member then serves without ${missing.join(" and ")}`);
  return `the manual adds ${added}`;
}

/** Runs the member on a build until a new key is in the backup. */
async function writeAndBackUp(installation: Installation, server: Server, key: string): Promise<void> {
  const member = await installation.start(server, []);
  await serving(member);
  await eventually("the member takes a write", () => installation.etcdctl(server, `put ${key} x`));
  await eventually("the backup works", () => installation.etcdctl(server, "snapshot backup-status"), 60_000);

  // A graceful shutdown uploads the last writes.
  await member.kill("SIGTERM");
}

/** Returns the settings that the judged build's manual gives the owner of old files, for a restore. */
function restoreSettings(kind: InstallationKind, judged: Server): Setting[] {
  const steps = sectionOf(readPage(judged.root, kind.page), kind.heading) ?? "";
  assert(
    steps.includes("#restore-automatically"),
    `"${kind.heading}" in docs/${kind.page} no longer describes an automatic restore: make this check follow it`,
  );

  return settingsIn(steps).filter(([name]) => kind.isSetting(name, judged));
}
