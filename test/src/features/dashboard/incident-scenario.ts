/**
 * Scenario: an operator inspects three members in one member's dashboard, and sees the quorum loss after the other two
 * members are killed.
 */
import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { type ClusterMember, eventually, type Message, ProcessCluster } from "../../harness/index.ts";
import { closePage, goTo, openPage, rowWith } from "./browser.ts";
import type { Scenario, ScenarioParts } from "./scenario.ts";

const password = "a long secret";

export const incidentScenario: Scenario = {
  title:
    "an operator sees the addresses, requests, watchers and lock holders of all members, " +
    "a leader that is never behind, and a lost quorum",
  run: async ({ browser, binary, shoot }) => {
    const cluster = await ProcessCluster.start(3, { binary, flags: ["--bcrypt-cost", "4"] });
    try {
      const far = await cluster.leader();
      const [near, third] = cluster.members.filter((member) => member !== far) as [ClusterMember, ClusterMember];
      const url = `http://127.0.0.1:${near.ports[0]}/dashboard/`;
      const watched = await openPage(browser, url);
      const { page } = watched;
      const { header } = await far.client.call("Maintenance.Status", {});
      const farId = BigInt(header.memberId).toString(16);
      await rowWith(page, farId, far.peerUrl, `:${far.ports[0]}`).waitFor();
      await shoot(page, "members");
      await showsLeaderAhead(page, near, shoot);
      await showsActivity(page, far, shoot);
      await showsGraphs(page, shoot);

      await near.client.call("Auth.UserAdd", { name: "root", password });
      await near.client.call("Auth.RoleAdd", { name: "root" });
      await near.client.call("Auth.UserGrantRole", { user: "root", role: "root" });
      await near.client.call("Auth.AuthEnable", {});
      await goTo(page, "cluster");
      await page.getByLabel("User").fill("root");
      await page.getByLabel("Password").fill(password);
      await page.getByRole("button", { name: "Log in" }).click();
      await page.getByRole("heading", { name: "All 3 members are" }).waitFor();
      for (const member of [far, third]) await member.process!.kill();
      await page.getByRole("heading", { name: "Quorum lost" }).waitFor();
      await page.getByText(`${far.name} (ID ${farId}, peer URL ${far.peerUrl})`).waitFor();
      const roundTrips = await page.getByRole("table", { name: "Peer round-trip time" }).innerText();
      assert.doesNotMatch(roundTrips, /\d ms/);
      await shoot(page, "outage");
      await goTo(page, "operations/clients");
      await page.getByText(`Not included: ${[far.name, third.name].sort().join(" and ")}`).waitFor();
      await page.getByRole("button", { name: /Log out/ }).click();
      await page.getByRole("heading", { name: "No quorum" }).waitFor();
      await page.getByText("Start the members that are down").waitFor();
      await shoot(page, "login");
      await closePage(watched);
    } finally {
      await cluster.stop();
    }
  },
};

/** Checks that the page shows no lag for the leader, even if its last report is older than a follower's. */
async function showsLeaderAhead(page: Page, { client }: ClusterMember, shoot: ScenarioParts["shoot"]) {
  const json = await eventually("the leader's report is older than the follower's", async () => {
    await client.call("KV.Put", { key: Buffer.from("busy"), value: Buffer.from("") });
    const response = (await (await fetch(new URL("api/cluster", page.url()))).json()) as Message;
    const memberOf = (id: string) => response.members.find((member: Message) => member.id === id);
    const reported = memberOf(response.leader)?.appliedIndex ?? Number.POSITIVE_INFINITY;
    return reported < memberOf(response.self).raftIndex ? response : undefined;
  });
  await page.route("**/api/cluster", (route) => route.fulfill({ json }));
  const newest = Math.max(...json.members.map(({ raftIndex }: Message) => raftIndex));
  const cell = (name: string) => rowWith(page, "leader").locator(`[data-column="${name}"]`);
  await page.waitForResponse("**/api/cluster");
  await cell("Raft index").getByText(String(newest), { exact: true }).waitFor();
  assert.equal(await cell("Lag").innerText(), "0");
  await shoot(page, "leader-not-behind");
  await page.unroute("**/api/cluster");
}

/** Checks that the page shows client activity on a member other than the one that serves the page. */
async function showsActivity(page: Page, { client, name }: ClusterMember, shoot: ScenarioParts["shoot"]) {
  const watch = client.stream("Watch.Watch").on("error", () => undefined);
  watch.write({ createRequest: { key: Buffer.from("watched/far") } });
  await client.call("KV.Put", { key: Buffer.from("large/far"), value: Buffer.alloc(1_000_000) });
  for (const candidate of ["<b>worker-1</b>", "worker-2"]) {
    const { ID: lease } = await client.call("Lease.LeaseGrant", { TTL: 600 });
    const key = Buffer.from(`scheduler/${BigInt(lease).toString(16)}`);
    await client.call("KV.Put", { key, value: Buffer.from(candidate), lease });
  }
  const views = {
    "live/slow": ["large/far", name],
    "live/watchers": ["watched/far", name],
    "live/locks": ["scheduler", "127.0.0.1, lease", "<b>worker-1</b>", "worker-2"],
    "operations/clients": ["127.0.0.1", "address"],
  };
  for (const [view, texts] of Object.entries(views)) {
    await goTo(page, view);
    await rowWith(page, ...texts).waitFor();
    await shoot(page, view.replace("/", "-"));
  }
  watch.cancel();
}

async function showsGraphs(page: Page, shoot: ScenarioParts["shoot"]): Promise<void> {
  await goTo(page, "graphs/live");
  const legends = { Proposals: /failed per second \d/, "Leader changes": /started [1-9]/ };
  for (const [name, hasText] of Object.entries(legends))
    await page.getByRole("figure", { name }).getByRole("listitem").filter({ hasText }).waitFor();
  await page.getByRole("figure", { name: "Backend commit latency" }).waitFor();
  await eventually("a backend commit is measured", async () => {
    const response = await fetch(new URL("api/history", page.url()));
    const { series } = (await response.json()) as { series: { commitP99: (number | null)[] } };
    return series.commitP99.find((ms) => ms !== null) ?? undefined;
  });
  await shoot(page, "graphs");
}
