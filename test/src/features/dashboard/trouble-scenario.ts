/**
 * Scenario with a full store, in dark mode: the page gives advice, lists slow requests, and lets the user open a key by
 * keyboard.
 */
import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { EtcdClient, ServerProcess } from "../../harness/index.ts";
import { closePage, openPage } from "./browser.ts";
import type { Scenario } from "./scenario.ts";

const quotaBytes = 4 * 1024 * 1024;
const value = Buffer.alloc(256 * 1024, "x");

export const troubleScenario: Scenario = {
  title: "a full store is explained, slow requests are named, keys are found by keyboard, in the dark",
  run: async ({ browser, binary }) => {
    const server = await ServerProcess.start({ binary, flags: ["--quota-backend-bytes", String(quotaBytes)] });
    const client = new EtcdClient(server.endpoint);
    try {
      const { ID: lease } = await client.call("Lease.LeaseGrant", { TTL: 600 });
      await client.call("KV.Put", { key: Buffer.from("app/job/1"), value: Buffer.from("bytes"), lease });
      await client.call("KV.Put", { key: Buffer.from("other"), value: Buffer.from("o") });
      await fillUp(client);
      const watched = await openPage(browser, `http://${server.endpoint}/dashboard/`, { colorScheme: "dark" });
      const { page } = watched;
      await page.getByRole("heading", { name: "The database has reached its storage quota" }).waitFor();
      await page.getByText(/etcdctl .* alarm disarm/).waitFor();
      const background = await page.evaluate<string>("getComputedStyle(document.body).backgroundColor");
      const brightness = Math.max(...background.match(/\d+/g)!.map(Number));
      assert.ok(brightness < 64, `the page is ${background} at night`);
      await page.goto(`${page.url().replace(/#.*/, "")}#live/slow`);
      await page.getByRole("row").filter({ hasText: "large" }).getByText("put", { exact: false }).first().waitFor();
      await findsByKeyboard(page);
      await closePage(watched);
    } finally {
      client.close();
      await server.stop();
    }
  },
};

/** Writes until the quota is reached. */
async function fillUp(client: EtcdClient): Promise<void> {
  for (let at = 0; at * value.length < 2 * quotaBytes; at++) {
    const isRefused = await client.call("KV.Put", { key: Buffer.from(`large/${at}`), value }).then(
      () => false,
      (error) => String(error).includes("database space exceeded"),
    );
    if (isRefused) return;
  }
  assert.fail("the store took more than its quota");
}

async function findsByKeyboard(page: Page): Promise<void> {
  await page.goto(`${page.url().replace(/#.*/, "")}#keys`);
  await page.getByRole("searchbox", { name: "Key prefix" }).fill("app/j");
  await page.getByRole("treeitem", { name: "job/" }).waitFor();
  assert.equal(await page.getByRole("treeitem", { name: "other" }).count(), 0);
  await page.getByRole("tree", { name: "Keys" }).focus();
  await page.keyboard.press("Enter");
  await page.getByRole("treeitem", { name: "1", exact: true }).waitFor();
  for (const key of ["ArrowDown", "Enter"]) await page.keyboard.press(key);
  const pane = page.getByRole("region", { name: "Key app/job/1" });
  await pane.getByText(/^9 min|^10 min/).waitFor();
  await pane.getByRole("button", { name: "Hex" }).click();
  await pane.locator("pre", { hasText: "62 79 74 65 73" }).waitFor();
}
