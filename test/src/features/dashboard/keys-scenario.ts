/**
 * Scenario for viewing and editing keys: names that look like markup, concurrent edits, one-megabyte values, and v2
 * keys.
 */
import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { EtcdClient, ServerProcess } from "../../harness/index.ts";
import { closePage, openPage } from "./browser.ts";
import type { Scenario } from "./scenario.ts";

/** Key names and how the page renders them: as text, with invisible and bidirectional control characters escaped. */
const hostileNames = [
  ["<img src=x onerror=alert(1)>", "<img src=x onerror=alert(1)>"],
  ["<script>alert(1)<", "<script>alert(1)<"],
  ["\u202egpj.exe", "\\u{202e}gpj.exe"],
  ["\u0000\u001b[31mred", "\\x00\\x1b[31mred"],
  ["שלום", "שלום"],
] as const;
const megabyte = 1024 * 1024;

export const keysScenario: Scenario = {
  title: "keys of any name are text; nobody overwrites what changed meanwhile",
  run: async ({ browser, binary }) => {
    const server = await ServerProcess.start({ binary });
    const client = new EtcdClient(server.endpoint);
    const put = (key: string, value: string) =>
      client.call("KV.Put", { key: Buffer.from(key), value: Buffer.from(value) });
    try {
      for (const [name] of hostileNames) await put(`odd/${name}`, name);
      await put("app/config", '{"colour":"red"}');
      await put("app/large", "x".repeat(megabyte));
      const watched = await openPage(browser, `http://${server.endpoint}/dashboard/#keys`);
      const { page } = watched;
      const tree = page.getByRole("tree", { name: "Keys" });
      await tree.getByRole("treeitem", { name: "odd/" }).click();
      for (const [, shown] of hostileNames) await tree.getByText(shown, { exact: true }).waitFor();
      await tree.getByText(hostileNames[0][1]).click();
      await page.locator("pre", { hasText: hostileNames[0][1] }).waitFor();
      assert.equal(await page.locator("main img, main script").count(), 0);

      await editAtOnce(page, put);
      await tree.getByText("large").click();
      await page.getByRole("button", { name: /Show more/ }).waitFor();
      await createAndDelete(page);
      await followsOthers(page, put);
      await usesV2(page);
      await closePage(watched);
    } finally {
      client.close();
      await server.stop();
    }
  },
};

/**
 * Checks that the page reports a conflict, and offers to overwrite, if another client changes a value that is being
 * edited.
 */
async function editAtOnce(page: Page, put: (key: string, value: string) => Promise<unknown>): Promise<void> {
  await page.getByRole("treeitem", { name: "app/" }).click();
  await page.getByRole("treeitem", { name: "config" }).click();
  await page.getByRole("button", { name: "Edit" }).click();
  await page.getByRole("textbox", { name: "Value" }).fill('{"colour":"blue"}');
  await put("app/config", '{"colour":"green"}');
  await page.getByRole("button", { name: "Save" }).click();
  await page.getByRole("alert").getByText("green").waitFor();
  await page.getByRole("button", { name: "Overwrite" }).click();
  await page.locator("pre", { hasText: "blue" }).waitFor();
  await page.getByRole("button", { name: "History" }).click();
  await page.locator(".removed", { hasText: "green" }).waitFor();
  await page.locator(".added", { hasText: "blue" }).waitFor();
}

async function createAndDelete(page: Page): Promise<void> {
  await page.getByRole("button", { name: "New key" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Name").fill("app/made-here");
  await dialog.getByLabel("Value").fill("1");

  await dialog.getByLabel("Time to live (TTL)").selectOption("seconds");
  const seconds = dialog.getByLabel("TTL in seconds", { exact: true });
  for (const key of ["End", "Backspace", "Backspace", "3", "0", "0"]) await seconds.press(key);
  assert.equal(await seconds.inputValue(), "300");

  await dialog.getByRole("button", { name: "Create" }).click();
  const pane = page.getByRole("region", { name: "Key app/made-here" });
  await pane.getByRole("button", { name: "Delete" }).click();
  await dialog.getByRole("button", { name: "Delete" }).click();
  await pane.waitFor({ state: "detached" });
}

/**
 * Checks that keys from other clients appear automatically, and that "Delete all" fails if a key is added during its
 * confirmation.
 */
async function followsOthers(page: Page, put: (key: string, value: string) => Promise<unknown>): Promise<void> {
  const tree = page.getByRole("tree", { name: "Keys" });
  await put("new/1", "1");
  await tree.getByRole("treeitem", { name: "new/ 1" }).waitFor();
  await page.getByRole("searchbox", { name: "Key prefix" }).fill("new/");
  await page.getByRole("button", { name: "Delete all" }).click();
  const dialog = page.getByRole("dialog");
  await put("new/2", "2");
  await dialog.getByRole("button", { name: "Delete 1 key" }).click();
  await dialog.getByRole("alert").getByText("Another client wrote keys with this prefix").waitFor();
  await dialog.getByRole("button", { name: "Cancel" }).click();
  await tree.getByRole("treeitem", { name: "2" }).waitFor();
  await page.getByRole("button", { name: "Delete all" }).click();
  await dialog.getByRole("button", { name: "Delete 2 keys" }).click();
  await page.getByText("No keys have this prefix.").waitFor();
  await page.getByRole("searchbox", { name: "Key prefix" }).fill("");
  await tree.getByRole("treeitem", { name: "app/" }).waitFor();
}

async function usesV2(page: Page): Promise<void> {
  await page.getByRole("button", { name: "v2", exact: true }).click();
  await page.getByRole("button", { name: "New key" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Name").fill("/message");
  await dialog.getByLabel("Value").fill("Hello world");
  await dialog.getByRole("button", { name: "Create" }).click();
  await page.locator("pre", { hasText: "Hello world" }).waitFor();
}
