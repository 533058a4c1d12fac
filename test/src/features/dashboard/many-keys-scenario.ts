/**
 * Dashboard scenario with very many keys. It counts rows, to check that the page loads and draws only the visible ones.
 * The time to the first paint and the longest pause are reported as CPU time of Chromium's main thread, but not
 * checked, because machines differ too much.
 */
import assert from "node:assert/strict";
import type { CDPSession, Page } from "playwright-core";
import { EtcdClient, ServerProcess } from "../../harness/index.ts";
import { closePage, openPage } from "./browser.ts";
import type { Scenario } from "./scenario.ts";

const scrollSteps = 60;
/** The maximum number of rendered rows: the visible ones, and a few above and below. */
const rowsMax = 60;
/**
 * Maximum number of requests for key names per scroll step: one for each unloaded range that became visible, and one in
 * flight.
 */
const loadsPerStepMax = 3;
/** The keyboard keys to press, in order; undefined means a turn of the mouse wheel. */
const keys = [undefined, undefined, "PageDown", undefined, "End", undefined, "PageUp", "Home"];
/** Script to run in the page. It resolves to the number of rendered rows once the scrolled content is painted. */
const rowsInNextFrame = `new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)))
  .then(() => document.querySelectorAll("[role=treeitem]").length)`;
const putsPerTxn = 128;
const txnsAtOnce = 32;
/** Number of consecutively numbered keys whose numbers map to the same folder. */
const perFolder = 1_000;

export const manyKeysScenario: Scenario = {
  title: "with very many keys the tree loads and draws what is in sight",
  run: async ({ browser, binary, keyCount }) => {
    const server = await ServerProcess.start({ binary, flags: ["--unsafe-no-fsync"] });
    const client = new EtcdClient(server.endpoint);
    try {
      await fill(client, keyCount);
      for (const place of ["#keys/v3", "#keys/v3?prefix=flat"]) {
        // CPU time is counted only once profiling is on. So first open another URL of this server and turn profiling on
        // there. The dashboard then reuses that page's thread.
        const watched = await openPage(browser, `http://${server.endpoint}/version`);
        const { page } = watched;
        const time = await openThreadTime(page);
        let loads = 0;
        page.on("request", (request) => {
          if (request.url().includes("/browse/list")) loads++;
        });
        const begunMs = await time();
        await page.goto(`http://${server.endpoint}/dashboard/${place}`);
        await page.getByRole("treeitem").first().waitFor();
        const paintMs = (await time()) - begunMs;
        const { pauseMs, rows } = await scroll(page, time);
        assert.ok(rows > 1 && rows <= rowsMax, `${rows} rows of ${place} were drawn at once`);
        assert.ok(loads > 1 && loads <= loadsPerStepMax * scrollSteps, `${place} asked ${loads} times for names`);
        const figures = `first paint ${Math.round(paintMs)} ms, longest pause ${Math.round(pauseMs)} ms`;
        console.log(`    ${place}: ${figures}, at most ${rows} rows, ${loads} requests`);
        await closePage(watched);
      }
    } finally {
      client.close();
      await server.stop();
    }
  },
};

/** Writes `keyCount` keys, half of them in folders and half at the top level. */
async function fill(client: EtcdClient, keyCount: number): Promise<void> {
  const nameOf = (at: number) =>
    at % 2 === 0 ? `flat${String(at).padStart(8, "0")}` : `tree/${Math.floor(at / perFolder)}/${at}`;
  const value = Buffer.from("v");
  let next = 0;
  const work = async () => {
    while (next < keyCount) {
      const from = next;
      next = Math.min(keyCount, next + putsPerTxn);
      const names = Array.from({ length: next - from }, (_, i) => nameOf(from + i));
      const success = names.map((name) => ({ requestPut: { key: Buffer.from(name), value } }));
      await client.call("KV.Txn", { success }, 60_000);
    }
  };
  await Promise.all(Array.from({ length: txnsAtOnce }, work));
}

/** Returns a function that reads the CPU time of the page's main thread since the page loaded, in milliseconds. */
async function openThreadTime(page: Page): Promise<() => Promise<number>> {
  const session: CDPSession = await page.context().newCDPSession(page);
  await session.send("Performance.enable", { timeDomain: "threadTicks" });
  return async () => {
    const { metrics } = await session.send("Performance.getMetrics");
    return 1000 * metrics.find(({ name }) => name === "TaskDuration")!.value;
  };
}

/**
 * Scrolls by the wheel, by pages and to both ends. Returns the longest time that the page was busy between two frames,
 * and the highest number of rendered rows.
 */
async function scroll(page: Page, time: () => Promise<number>): Promise<{ pauseMs: number; rows: number }> {
  const tree = page.getByRole("tree", { name: "Keys" });
  await tree.hover();
  await tree.focus();
  let pauseMs = 0;
  let rows = 0;
  let before = await time();
  for (let step = 0; step < scrollSteps; step++) {
    const key = keys[step % keys.length];
    if (key === undefined) await page.mouse.wheel(0, 400 * (step + 1));
    else await page.keyboard.press(key);
    rows = Math.max(rows, await page.evaluate<number>(rowsInNextFrame));
    const now = await time();
    pauseMs = Math.max(pauseMs, now - before);
    before = now;
  }
  await page.getByRole("treeitem").first().waitFor();
  return { pauseMs, rows };
}
