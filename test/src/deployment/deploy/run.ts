/**
 * Checks the files in `deploy/`, without a container engine. `--clone` builds the image from a clone instead of the
 * release archive. `--sample` runs only the first scenario of the chart, and builds only one release.
 * `--only containers --rootfs FOLDER` runs the images with buildah.
 */
import { join } from "node:path";
import { type Check, defineSuite, kubeApiServer } from "../../harness/index.ts";
import { workingTree } from "../../upgrade/index.ts";
import { chartChecks } from "./chart.ts";
import { containerChecks } from "./containers.ts";
import { checkImage } from "./image.ts";
import { checkMonitoring } from "./monitoring.ts";
import { output } from "./programs.ts";
import { checkReproducible } from "./reproducible.ts";
import { checkSetupScript } from "./setup-script.ts";
import { checkSystemdUnit } from "./systemd.ts";

/** Timeout of the slow checks, which build a release or start dozens of pods. */
const timeoutMs = 30 * 60_000;

const chartScenarios = Object.entries(chartChecks).map(
  ([name, run], index): Check => ({
    name,
    needs: ["helm", "rclone", kubeApiServer],
    isInSample: index === 0,
    lane: "chart",
    timeoutMs,
    run: ({ dir }) => run(dir),
  }),
);

/** Runs the deploy suite, and returns the exit code. */
export const main = defineSuite({
  name: "deploy",
  options: { clone: false, rootfs: "" },
  concurrency: 2,
  checks: ({ options, fixture }) => [
    ...chartScenarios,
    ...containerChecks(fixture, options.rootfs),
    {
      name: "addons: symbol versions",
      run: async () =>
        void (await output([process.execPath, join(workingTree, "scripts/releasing/symbol-versions.mjs")])),
    },
    { name: "setup script", needs: ["helm"], run: checkSetupScript },
    { name: "systemd unit", needs: ["systemd-analyze"], run: ({ dir }) => checkSystemdUnit(dir) },
    {
      name: "image: build steps and entry point",
      timeoutMs,
      run: ({ dir }) => checkImage(dir, { fromClone: options.clone }),
    },
    {
      name: "monitoring: compose file, alert rules and Grafana queries",
      needs: ["prometheus", "promtool", "docker-compose"],
      run: ({ dir }) => checkMonitoring(dir),
    },
    {
      name: "release: two builds of the last commit are identical",
      isInSample: false,
      timeoutMs,
      run: ({ dir }) => checkReproducible(dir),
    },
  ],
});
