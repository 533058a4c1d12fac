/**
 * `npm run backup [-- --only NAME,NAME --seed N --points N --seeds N --other ETCD]`: continuous backup with real processes. `--points` random
 * revisions and times are restored from each destination, and `sim` runs `--seeds` simulated schedules. `sim`, `standby` and `mixed`, whose
 * leader runs the program `--other`, run only when they are named. Needs `rclone`, `kube-apiserver` and Go's etcd 3.4 on PATH.
 */
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { openArchive } from "@etcd-ts/server/node";
import { objectStoreContract } from "@etcd-ts/server/testing";
import { numberOption, parseOptions, SeededRandom, textOption } from "../harness/index.ts";
import { simulateBackup } from "../sim/index.ts";
import { openFolder, openS3, useTestCredentials } from "./destinations.ts";
import { runDisaster } from "./disaster.ts";
import { runFailover } from "./failover.ts";
import { runMistakes } from "./mistakes.ts";
import { runMixed } from "./mixed.ts";
import { runNamespace } from "./namespace.ts";
import { runRunbooks } from "./runbooks.ts";
import { runStandby } from "./standby.ts";

/** The scenarios of a lane run one after another, and the lanes at the same time: they mostly wait. */
const lanes = [["s3"], ["folder", "failover"], ["runbooks", "mistakes", "kubernetes"]];

/** Runs the scenarios and prints a line for each; returns the exit code. */
export async function main(args: readonly string[]): Promise<number> {
  const options = parseOptions(args, ["only", "seed", "seeds", "points", "other"]);
  const [seed, points] = [numberOption(options, "seed", 1), numberOption(options, "points", 100)];
  useTestCredentials();
  const scenarios: Record<string, (dir: string) => Promise<string>> = {
    s3: async (dir) => {
      const destination = await openS3(dir);
      const run = async () => {
        for (const [at, one] of objectStoreContract.entries()) {
          await one.run(await openArchive({ url: destination.url.replace("/etcd?", `/contract${at}?`) }), assert);
        }
        return await runDisaster({ destination, points, random: new SeededRandom(seed) });
      };
      return await run().finally(() => destination.stop());
    },
    folder: async (dir) =>
      await runDisaster({ destination: await openFolder(dir), points, random: new SeededRandom(seed + 1) }),
    runbooks: runRunbooks,
    mistakes: runMistakes,
    kubernetes: runNamespace,
    failover: runFailover,
    standby: runStandby,
    mixed: (dir) => runMixed(dir, textOption(options, "other", "etcd")),
    sim: () => runSchedules(seed, numberOption(options, "seeds", 50)),
  };
  const only = textOption(options, "only", "");
  const root = mkdtempSync(join(tmpdir(), "etcd-backup-"));
  let exitCode = 0;
  const runLane = async (names: readonly string[]) => {
    for (const name of names) {
      const startMs = performance.now();
      try {
        assert.ok(name in scenarios, `--only takes ${Object.keys(scenarios).join(", ")}`);
        mkdirSync(join(root, name));
        const result = await scenarios[name]!(join(root, name));
        console.log(`ok ${name} (${Math.round((performance.now() - startMs) / 1000)} s): ${result}`);
      } catch (error) {
        exitCode = 1;
        console.error(`FAILED ${name}:`, error);
      }
    }
  };
  await Promise.all((only === "" ? lanes : [only.split(",")]).map(runLane));
  rmSync(root, { recursive: true, force: true });
  return exitCode;
}

async function runSchedules(firstSeed: number, count: number): Promise<string> {
  const totals = { restored: 0, unrestorable: 0 };
  const failed: string[] = [];
  for (let seed = firstSeed; seed < firstSeed + count; seed++) {
    const { complaints, restored, unrestorable } = await simulateBackup(seed, 20);
    if (complaints.length > 0) failed.push(`seed ${seed}: ${complaints[0]!.slice(0, 600)}`);
    totals.restored += restored;
    totals.unrestorable += unrestorable;
  }
  assert.ok(failed.length === 0, failed.join("\n"));
  return `${count} schedules; ${totals.restored} revisions equal the model, ${totals.unrestorable} were pruned or not in the timeline`;
}
