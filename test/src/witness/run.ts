/**
 * `npm run suite -- witness [--only NAME,…] [--sample]`: a witness with real processes. `folder` and `s3` inject faults under kube-apiserver,
 * `sites` loses one of two sites, `stores` tests real S3 servers, and `mistakes`, `mixed`, `backup` and `join` play an operator. `--sample` runs `stores`
 * and two faults of `s3`. Needs `minio`, `rclone`, `kube-apiserver` and Go's etcd 3.4 on PATH.
 */
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { useTestCredentials } from "../backup/index.ts";
import { openArena } from "../chaos/index.ts";
import { parseOptions, textOption } from "../harness/index.ts";
import { runFaults, runSites } from "./faults.ts";
import { runBackup, runJoin, runMistakes, runMixed, runStores } from "./operations.ts";

/** Runs the scenarios, until one fails. Returns the exit code. */
export async function main(args: readonly string[], print: (line: string) => void): Promise<number> {
  const options = parseOptions(args, ["only", "sample", "arena"]);
  const isSample = options["sample"] !== undefined;
  useTestCredentials();
  const arena = openArena(textOption(options, "arena", "simulated"));
  print(`network: ${arena.kind}`);
  const scenarios: Record<string, (dir: string) => Promise<void>> = {
    stores: runStores,
    s3: (dir) => runFaults({ dir, arena, print, store: "s3", isSample }),
    folder: (dir) => runFaults({ dir, arena, print, store: "folder", isSample }),
    sites: (dir) => runSites({ dir, arena, print }),
    mistakes: runMistakes,
    mixed: runMixed,
    backup: runBackup,
    join: runJoin,
  };
  const names = textOption(options, "only", isSample ? "stores,s3" : Object.keys(scenarios).join()).split(",");
  const root = mkdtempSync(join(tmpdir(), "etcd-witness-"));
  try {
    for (const name of names) {
      assert.ok(Object.hasOwn(scenarios, name), `--only takes ${Object.keys(scenarios).join(", ")}`);
      const startMs = performance.now();
      mkdirSync(join(root, name));
      await scenarios[name]!(join(root, name));
      print(`ok ${name} (${Math.round((performance.now() - startMs) / 1000)} s)`);
    }
    return 0;
  } catch (error) {
    console.error("FAILED:", error);
    return 1;
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}
