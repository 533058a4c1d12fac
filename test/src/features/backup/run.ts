/**
 * Tests continuous backup with real processes. `--points` random revisions and times are restored from each
 * destination. The `sim` check runs `--seeds` simulated schedules. In the `mixed` check, the leader runs the binary
 * named by `--other`.
 */
import assert from "node:assert/strict";
import { openArchive } from "@etcd-ts/server/node";
import { objectStoreContract } from "@etcd-ts/server/testing";
import { type CheckContext, defineSuite, kubeApiServer, SeededRandom } from "../../harness/index.ts";
import { Excuses, simulateBackup } from "../../sim/index.ts";
import { openFolder, openS3, useTestCredentials } from "./destinations.ts";
import { runDisaster } from "./disaster.ts";
import { runFailover } from "./failover.ts";
import { runMistakes } from "./mistakes.ts";
import { runMixed } from "./mixed.ts";
import { runNamespace } from "./namespace.ts";
import { runRunbooks } from "./runbooks.ts";
import { runStandby } from "./standby.ts";

const minuteMs = 60_000;

/** Runs the backup suite, and returns the exit code. */
export const main = defineSuite({
  name: "backup",
  options: { seed: 1, seeds: 50, points: 100, other: "etcd" },
  concurrency: 3,
  checks: ({ options }) => {
    const { seed, seeds, points, other } = options;
    assert.ok(points > 0 && seeds > 0, "--points and --seeds must be at least 1");
    useTestCredentials();

    const timeoutMs = (10 + points / 2) * minuteMs;
    return [
      { name: "s3", needs: ["rclone"], timeoutMs, run: (context) => runS3(context, options) },
      {
        name: "folder",
        timeoutMs,
        run: async ({ dir }) =>
          runDisaster({ destination: await openFolder(dir), points, random: new SeededRandom(seed + 1) }),
      },
      { name: "runbooks", run: ({ dir }) => runRunbooks(dir) },
      { name: "mistakes", needs: ["etcdctl"], run: ({ dir }) => runMistakes(dir) },
      { name: "kubernetes", needs: [kubeApiServer], run: ({ dir }) => runNamespace(dir) },
      { name: "failover", needs: [kubeApiServer], run: ({ dir }) => runFailover(dir) },
      { name: "standby", needs: ["rclone"], isOnDemand: true, isExclusive: true, run: ({ dir }) => runStandby(dir) },
      { name: "mixed", needs: [other], isOnDemand: true, run: ({ dir }) => runMixed(dir, other) },
      {
        name: "sim",
        isOnDemand: true,
        isExclusive: true,
        timeoutMs: (10 + seeds) * minuteMs,
        run: () => runSchedules(seed, seeds),
      },
    ];
  },
});

async function runS3({ dir }: CheckContext, { seed, points }: { seed: number; points: number }): Promise<string> {
  const destination = await openS3(dir);

  for (const [at, one] of objectStoreContract.entries())
    await one.run(await openArchive({ url: destination.url.replace("/etcd?", `/contract${at}?`) }), assert);

  return await runDisaster({ destination, points, random: new SeededRandom(seed) });
}

async function runSchedules(firstSeed: number, count: number): Promise<string> {
  const excuses = new Excuses();
  const totals = { restored: 0, unrestorable: 0 };
  const failed: string[] = [];
  for (let seed = firstSeed; seed < firstSeed + count; seed++) {
    const { complaints, restored, unrestorable, excused } = await simulateBackup(seed, 20);
    if (complaints.length > 0) failed.push(`seed ${seed}: ${complaints[0]!.slice(0, 600)}`);
    excuses.add(excused);
    totals.restored += restored;
    totals.unrestorable += unrestorable;
  }
  assert.ok(failed.length === 0, failed.join("\n"));
  return (
    `${count} schedules; ${totals.restored} revisions equal the model, ` +
    `${totals.unrestorable} were pruned or not in the timeline; ${excuses.summary()}`
  );
}
