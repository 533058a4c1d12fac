/**
 * Dashboard scenario that kills the leader of three members. The page must report the loss within 4 s, and a page that
 * is opened later must still show the event.
 */
import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { type ClusterMember, eventually, ProcessCluster } from "../../harness/index.ts";
import { closePage, openPage } from "./browser.ts";
import type { Scenario } from "./scenario.ts";

const noticedMsMax = 4_000;
const putCount = 500;
/** The number of pointer positions across a graph at which the test looks for a value. */
const places = 60;

export const clusterScenario: Scenario = {
  title: "a killed leader is noticed within four seconds, and a page that is opened later lists the event",
  run: async ({ browser, binary }) => {
    const cluster = await ProcessCluster.start(3, { binary });
    try {
      const leader = await cluster.leader();
      const [survivor, other] = cluster.members.filter((member) => member !== leader) as [ClusterMember, ClusterMember];
      const value = Buffer.from("v");
      for (let i = 0; i < putCount; i++) await survivor.client.call("KV.Put", { key: Buffer.from(`a/${i}`), value });
      const early = await openPage(browser, `http://127.0.0.1:${survivor.ports[0]}/dashboard/`);
      const headline = early.page.getByRole("heading", { level: 1 });
      await headline.getByText("All 3 members are").waitFor();
      const leads = ({ name }: ClusterMember) =>
        early.page.getByRole("row", { name }).getByText("leader", { exact: true }).waitFor();
      await leads(leader);
      await early.page
        .getByRole("row", { name: leader.name })
        .getByText(/^etcd-ts \d/)
        .waitFor();

      const graphs = await openPage(browser, `http://127.0.0.1:${survivor.ports[0]}/dashboard/#graphs/live`);
      await graphs.page.getByRole("button", { name: leader.name }).click();
      const memory = graphs.page.getByRole("listitem").filter({ hasText: "RSS" });
      await memory.getByText(/\d/).waitFor();

      const killedMs = performance.now();
      await leader.process!.kill();
      await headline.getByText(/no leader|is unreachable/).waitFor();
      const noticedMs = performance.now() - killedMs;
      assert.ok(noticedMs < noticedMsMax, `the page said it after ${Math.round(noticedMs)} ms`);
      const next = await cluster.leader();
      await leads(next);
      await memory.getByText("–").waitFor();
      await closePage(graphs);

      const late = await openPage(browser, `http://127.0.0.1:${other.ports[0]}/mod/dashboard/`);
      for (const text of [`${next.name} became leader`, `${leader.name} is unreachable`])
        await late.page.getByRole("listitem").getByText(text).first().waitFor();
      await showsPuts(late.page, survivor);

      await cluster.run(leader, "existing");
      await headline.getByText("All 3 members are").waitFor();
      await early.page.getByText(`${leader.name} is reachable again`).first().waitFor();
      for (const one of [early, late]) await closePage(one);
    } finally {
      await cluster.stop();
    }
  },
};

/**
 * Asserts that the request graph of `member` shows the earlier puts, by moving the pointer across the graph and reading
 * its legend.
 */
async function showsPuts(page: Page, member: ClusterMember): Promise<void> {
  await page.getByRole("link", { name: "Graphs", exact: true }).click();
  await page.getByRole("button", { name: member.name }).click();
  await page.getByRole("button", { name: "2 minutes" }).click();
  // Match only the start of the graph's name, because its caption also shows the time while the pointer is over it.
  const graph = page.getByRole("figure", { name: /^Requests per second/ });
  const legend = graph.getByRole("listitem").filter({ hasText: "put" });

  await eventually("the graph of the last minutes shows the puts", async () => {
    const { x, y, width, height } = (await graph.boundingBox())!;
    for (let place = 0; place < places; place++) {
      await page.mouse.move(x + (width * (place + 0.5)) / places, y + height / 2);
      if (/[1-9]/.test(await legend.innerText())) return true;
    }
    return undefined;
  });
}
