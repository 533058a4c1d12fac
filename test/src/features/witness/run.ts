/**
 * Tests the witness with real processes. The checks `folder` and `s3` inject faults under kube-apiserver, `sites` loses
 * one of two sites, and `stores` tests real S3 servers. `restart`, `mistakes`, `mixed`, `backup` and `join` run
 * operator procedures. `--sample` runs `stores` and two faults of `s3`.
 */

import { type CheckContext, defineSuite, kubeApiServer } from "../../harness/index.ts";
import { openArena } from "../../resilience/chaos/index.ts";
import { useTestCredentials } from "../backup/index.ts";
import { runFaults, runSites } from "./faults.ts";
import { runBackup, runJoin, runMistakes, runMixed, runStores } from "./operations.ts";
import { runRollingRestart } from "./rolling-restart.ts";

/** Runs the witness suite, and returns the exit code. */
export const main = defineSuite({
  name: "witness",
  options: { arena: "simulated" },
  checks: ({ options, isSample, fixture }) => {
    useTestCredentials();

    const sharedArena = fixture(async () => openArena(options.arena));
    const stageOf = async ({ dir, print, defer }: CheckContext) => {
      const arena = await sharedArena();
      defer(() => arena.heal());
      print(`network: ${arena.kind}`);
      return { dir, print, arena };
    };
    const faultsOn = (store: "s3" | "folder") => async (context: CheckContext) =>
      runFaults({ ...(await stageOf(context)), store, isSample });

    return [
      { name: "stores", needs: ["minio", "rclone"], run: ({ dir }) => runStores(dir) },
      { name: "s3", lane: "arena", needs: ["minio", kubeApiServer], run: faultsOn("s3") },
      { name: "folder", lane: "arena", isInSample: false, needs: [kubeApiServer], run: faultsOn("folder") },
      { name: "sites", lane: "arena", isInSample: false, run: async (context) => runSites(await stageOf(context)) },
      { name: "restart", isInSample: false, run: ({ dir }) => runRollingRestart(dir) },
      { name: "mistakes", isInSample: false, run: ({ dir }) => runMistakes(dir) },
      { name: "mixed", isInSample: false, needs: ["etcd"], run: ({ dir }) => runMixed(dir) },
      { name: "backup", isInSample: false, run: ({ dir }) => runBackup(dir) },
      { name: "join", isInSample: false, run: ({ dir }) => runJoin(dir) },
    ];
  },
});
