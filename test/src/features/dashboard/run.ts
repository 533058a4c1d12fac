/**
 * Tests the dashboard in the system's Chromium. Each scenario has its own servers. `--keys N` sets the size of the
 * many-keys scenario, `--story-shots FOLDER` saves screenshots of the scenarios, and `--shots FOLDER` takes the
 * manual's screenshots instead of testing.
 */
import { join } from "node:path";
import type { Page } from "playwright-core";
import { bin, defineSuite } from "../../harness/index.ts";
import { findChromium, openBrowser } from "./browser.ts";
import { clusterScenario } from "./cluster-scenario.ts";
import { conflictScenarios } from "./conflict-scenarios.ts";
import { currentScenarios } from "./current-scenarios.ts";
import { dataScenario } from "./data-scenario.ts";
import { foreignSiteScenario } from "./foreign-site-scenario.ts";
import { formsScenario } from "./forms-scenario.ts";
import { incidentScenario } from "./incident-scenario.ts";
import { keysScenario } from "./keys-scenario.ts";
import { liveScenario } from "./live-scenario.ts";
import { manyKeysScenario } from "./many-keys-scenario.ts";
import { operationsScenario } from "./operations-scenario.ts";
import { takeShots } from "./take-shots.ts";
import { troubleScenario } from "./trouble-scenario.ts";
import { undoScenarios } from "./undo-scenarios.ts";
import { usersScenario } from "./users-scenario.ts";
import { webSocketScenario } from "./websocket-scenario.ts";

const scenarios = [
  clusterScenario,
  keysScenario,
  ...conflictScenarios,
  ...currentScenarios,
  ...undoScenarios,
  formsScenario,
  dataScenario,
  usersScenario,
  liveScenario,
  foreignSiteScenario,
  webSocketScenario,
  troubleScenario,
  incidentScenario,
  operationsScenario,
  manyKeysScenario,
];
const binary = bin("etcd");

/** Runs the dashboard suite, and returns the exit code. */
export const main = defineSuite({
  name: "dashboard",
  options: { keys: 1_000_000, shots: "", "story-shots": "" },
  checks: ({ options, fixture }) => {
    const chromium = findChromium() ?? "chromium";
    const sharedBrowser = fixture(async ({ defer }) => {
      const browser = await openBrowser(chromium);
      defer(() => browser.close());
      return browser;
    });

    if (options.shots !== "") {
      const run = async () => takeShots({ browser: await sharedBrowser(), binary, folder: options.shots });
      return [{ name: "screenshots of the manual", needs: [chromium], run }];
    }

    const shoot = async (page: Page, name: string) => {
      const folder = options["story-shots"];
      if (folder !== "") await page.screenshot({ path: join(folder, `${name}.png`), fullPage: true });
    };
    return scenarios.map(({ title, run }) => ({
      name: title,
      needs: [chromium],
      run: async () => run({ browser: await sharedBrowser(), binary, shoot, keyCount: options.keys }),
    }));
  },
});
