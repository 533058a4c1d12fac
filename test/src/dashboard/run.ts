/**
 * The dashboard as people use it, in the system's Chromium: a story after the other, each on servers of its own. `--only WORD` runs those whose title
 * holds it, `--keys N` sets how full the store of the story about many keys is, `--shots FOLDER` makes the pictures of the manual instead.
 * `--story-shots FOLDER` saves screenshots of the stories.
 */
import { join } from "node:path";
import type { Page } from "playwright-core";
import { numberOption, parseOptions, textOption } from "../harness/index.ts";
import { findChromium, openBrowser } from "./browser.ts";
import { clusterScenario } from "./cluster-scenario.ts";
import { foreignSiteScenario } from "./foreign-site-scenario.ts";
import { incidentScenario } from "./incident-scenario.ts";
import { keysScenario } from "./keys-scenario.ts";
import { liveScenario } from "./live-scenario.ts";
import { manyKeysScenario } from "./many-keys-scenario.ts";
import { operationsScenario } from "./operations-scenario.ts";
import { takeShots } from "./take-shots.ts";
import { troubleScenario } from "./trouble-scenario.ts";
import { usersScenario } from "./users-scenario.ts";

const scenarios = [
  ...[clusterScenario, keysScenario, usersScenario, liveScenario, foreignSiteScenario],
  ...[troubleScenario, incidentScenario, operationsScenario, manyKeysScenario],
];
const keyCountDefault = 1_000_000;

/** Runs the stories; returns the exit code. */
export async function main(args: readonly string[], binary: string): Promise<number> {
  const options = parseOptions(args, ["only", "keys", "shots", "story-shots"]);
  const chromium = findChromium();
  if (chromium === undefined) {
    console.error("Chromium is not installed: apt-get install chromium");
    return 1;
  }
  const browser = await openBrowser(chromium);
  try {
    const folder = textOption(options, "shots", "");
    if (folder !== "") {
      await takeShots({ browser, binary, folder });
      return 0;
    }
    const only = textOption(options, "only", "");
    const storyFolder = textOption(options, "story-shots", "");
    const shoot = async (page: Page, name: string) => {
      if (storyFolder !== "") await page.screenshot({ path: join(storyFolder, `${name}.png`), fullPage: true });
    };
    let failed = 0;
    for (const { title, run } of scenarios.filter((one) => one.title.includes(only))) {
      const startedMs = performance.now();
      try {
        await run({ browser, binary, shoot, keyCount: numberOption(options, "keys", keyCountDefault) });
        console.log(`  ✔ ${title} (${((performance.now() - startedMs) / 1000).toFixed(1)} s)`);
      } catch (error) {
        failed++;
        console.error(`  ✖ ${title}\n`, error);
      }
    }
    return failed === 0 ? 0 : 1;
  } finally {
    await browser.close();
  }
}
