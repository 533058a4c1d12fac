/**
 * Scenario for the live views of changes, leases and locks. It uses a phone's viewport, a reverse proxy and a read-only
 * dashboard.
 */
import assert from "node:assert/strict";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import type { Page } from "playwright-core";
import { EtcdClient, ServerProcess } from "../../harness/index.ts";
import { closePage, openPage } from "./browser.ts";
import type { Scenario } from "./scenario.ts";

const phone = { viewport: { width: 375, height: 700 }, isMobile: true, hasTouch: true };
const views = ["#cluster", "#graphs", "#keys", "#live/locks", "#operations/limits", "#users"];

export const liveScenario: Scenario = {
  title: "changes, leases and locks are shown as they are; on a phone, behind a proxy, and to those who may only look",
  run: async ({ browser, binary }) => {
    const server = await ServerProcess.start({ binary, flags: ["--dashboard-read-only"] });
    const client = new EtcdClient(server.endpoint);
    const proxy = createProxy("/etcd/", server.ports[0]);
    try {
      const port = await proxy.open();
      const watched = await openPage(browser, `http://127.0.0.1:${port}/etcd/dashboard/#live/follow?prefix=app`, phone);
      const { page } = watched;
      await page.getByText("Waiting for the next change").waitFor();
      await client.call("KV.Put", { key: Buffer.from("app/a"), value: Buffer.from("first") });
      await page.getByRole("row").getByText("first").waitFor();
      await showsLocks(page, client);
      for (const view of views) {
        await page.goto(`${page.url().replace(/#.*/, "")}${view}`);
        await page.getByRole("heading").first().waitFor();
        const tooWidePx = await page.evaluate<number>("document.documentElement.scrollWidth - innerWidth");
        assert.ok(tooWidePx <= 0, `${view} is ${tooWidePx} px too wide for a phone`);
      }
      await page.goto(`${page.url().replace(/#.*/, "")}#keys`);
      await page.getByText("read-only").waitFor();
      assert.equal(await page.getByRole("button", { name: "New key" }).count(), 0);
      await closePage(watched);
    } finally {
      await proxy.close();
      client.close();
      await server.stop();
    }
  },
};

async function showsLocks(page: Page, client: EtcdClient): Promise<void> {
  const ids: string[] = [];
  for (const ttl of ["60", "60"]) {
    const { ID, id = ID } = await client.call("Lease.LeaseGrant", { TTL: ttl, ttl });
    const key = Buffer.from(`job/${BigInt(id).toString(16)}`);
    await client.call("KV.Put", { key, lease: id });
    ids.push(BigInt(id).toString(16));
  }
  await page.goto(`${page.url().replace(/#.*/, "")}#live/locks`);
  const lock = page.getByRole("row").filter({ hasText: "job" });
  await lock.getByRole("link", { name: `lease ${ids[0]}` }).waitFor();
  await lock
    .getByRole("listitem")
    .getByRole("link", { name: `lease ${ids[1]}` })
    .waitFor();
  await page.getByRole("button", { name: "Leases" }).click();
  await page.getByRole("row").filter({ hasText: ids[1]! }).getByText(`job/${ids[1]}`).waitFor();
}

/** Creates a reverse proxy that serves the member below the path `prefix`, and rewrites the Host header. */
function createProxy(prefix: string, port: number) {
  const server = createServer((incoming, outgoing) => {
    const path = incoming.url!.slice(prefix.length - 1);
    const headers = { ...incoming.headers, host: "etcd" };
    const asked = request({ host: "127.0.0.1", port, path, method: incoming.method, headers }, (response) => {
      outgoing.writeHead(response.statusCode!, response.headers);
      response.pipe(outgoing);
    });
    asked.on("error", () => outgoing.destroy());
    outgoing.on("close", () => asked.destroy());
    incoming.pipe(asked);
  });
  return {
    open: () =>
      new Promise<number>((resolve) => {
        server.listen(0, "127.0.0.1", () => resolve((server.address() as AddressInfo).port));
      }),
    close: () =>
      new Promise<void>((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}
