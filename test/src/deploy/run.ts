/**
 * Checks the files in `deploy/`. Needs helm, kube-apiserver, prometheus, promtool, docker-compose, rclone and systemd-analyze on PATH,
 * PostgreSQL, and no container engine. `--only WORD` selects checks; `--clone` builds the image from a clone instead of the release archive.
 * `--sample` leaves out the chart's scenarios, and builds only one release.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseOptions, textOption } from "../harness/index.ts";
import { chartChecks } from "./chart.ts";
import { checkImage } from "./image.ts";
import { checkMonitoring } from "./monitoring.ts";
import { checkReproducible } from "./reproducible.ts";
import { checkSystemdUnit } from "./systemd.ts";

/** Runs the checks and prints each result; returns the exit code. */
export async function main(args: readonly string[]): Promise<number> {
  const options = parseOptions(args, ["only", "clone", "sample"]);
  const checks = Object.entries({
    "systemd unit": checkSystemdUnit,
    "image: build steps and entry point": (dir: string) => checkImage(dir, { fromClone: "clone" in options }),
    "monitoring: compose file, alert rules and Grafana queries": checkMonitoring,
    ...("sample" in options
      ? {}
      : { ...chartChecks, "release: two builds of the last commit are identical": checkReproducible }),
  }).filter(([title]) => title.includes(textOption(options, "only", "")));
  let failures = checks.length === 0 ? 1 : 0;
  for (const [title, check] of checks) {
    const [dir, startedMs] = [mkdtempSync(join(tmpdir(), "etcd-deploy-")), performance.now()];
    try {
      await check(dir);
      console.log(`ok      ${title}, ${((performance.now() - startedMs) / 1000).toFixed(0)} s`);
    } catch (error) {
      console.error(`FAILED  ${title}:`, error);
      failures++;
    }
    rmSync(dir, { recursive: true, force: true });
  }
  return failures === 0 ? 0 : 1;
}
