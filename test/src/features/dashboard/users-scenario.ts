/**
 * Dashboard scenario with authentication: the page requires a login and shows only what the user may see. The root user
 * can manage users and roles.
 */
import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { EtcdClient, ServerProcess } from "../../harness/index.ts";
import { closePage, goTo, openPage, rowWith } from "./browser.ts";
import type { Scenario } from "./scenario.ts";

const password = "a long secret";
const v2Login = { Authorization: `Basic ${btoa(`root:${password}`)}` };

export const usersScenario: Scenario = {
  title: "with users the page asks for a login, and shows and does what this user may",
  run: async ({ browser, binary, shoot }) => {
    const server = await ServerProcess.start({ binary, flags: ["--bcrypt-cost", "4"] });
    const client = new EtcdClient(server.endpoint);
    const call = (method: string, request: object) => client.call(method, request);
    try {
      for (const key of ["mine/1", "theirs/1"])
        await call("KV.Put", { key: Buffer.from(key), value: Buffer.from(key) });
      for (const prefix of ["mine/", "theirs/"]) {
        const body = JSON.stringify({ prefix: btoa(prefix), max_keys: 1 });
        await fetch(`http://${server.endpoint}/v3/quota/set`, { method: "POST", body });
      }
      await call("Auth.UserAdd", { name: "root", password });
      await call("Auth.RoleAdd", { name: "root" });
      await call("Auth.UserGrantRole", { user: "root", role: "root" });
      await call("Auth.AuthEnable", {});
      await fetch(`http://${server.endpoint}/v2/keys/old?value=1`, { method: "PUT", headers: v2Login });
      const root = await openPage(browser, `http://${server.endpoint}/dashboard/#users`);
      await logIn(root.page, "root");
      await addReader(root.page);
      await checkV2(root.page, server.endpoint);
      const reader = await openPage(browser, `http://${server.endpoint}/dashboard/#keys`);
      await logIn(reader.page, "reader");
      const mine = reader.page.getByRole("main").getByRole("button", { name: "mine/" });
      await mine.click();
      await reader.page.getByRole("treeitem", { name: "1" }).click();
      await reader.page.locator("pre", { hasText: "mine/1" }).waitFor();
      await reader.page.getByText("You have read-only access to this key").waitFor();
      assert.equal(await reader.page.getByText("theirs").count(), 0);
      await goTo(reader.page, "cluster");
      await reader.page.getByRole("heading", { name: /^Prefix mine\/ uses 100.% of its quota/ }).waitFor();
      await shoot(reader.page, "tenant-headline");
      await goTo(reader.page, "operations/limits");
      await rowWith(reader.page, "mine/", "1 of 1").waitFor();
      await shoot(reader.page, "tenant-limits");
      assert.equal(await reader.page.getByText("theirs").count(), 0);
      await reader.page.getByRole("button", { name: /Log out/ }).click();
      await reader.page.getByRole("heading", { name: "Log in" }).waitFor();
      for (const one of [root, reader]) await closePage(one);
    } finally {
      client.close();
      await server.stop();
    }
  },
};

async function logIn(page: Page, name: string): Promise<void> {
  await page.getByLabel("User", { exact: true }).fill(name);
  await page.getByLabel("Password").fill(password);
  await page.getByRole("button", { name: "Log in", exact: true }).click();
}

/**
 * Checks that root's v3 login gives access to the v2 keys, and that the page warns once v2's guest role makes them
 * public.
 */
async function checkV2(page: Page, endpoint: string): Promise<void> {
  await page.goto(`http://${endpoint}/dashboard/#keys/v2`);
  await page.getByRole("treeitem", { name: "old" }).waitFor();
  await page.goto(`http://${endpoint}/dashboard/#users`);
  const body = JSON.stringify({ user: "root", password });
  await fetch(`http://${endpoint}/v2/auth/users/root`, { method: "PUT", headers: v2Login, body });
  await fetch(`http://${endpoint}/v2/auth/enable`, { method: "PUT", headers: v2Login });

  const grant = JSON.stringify({ role: "guest", grant: { kv: { write: ["/*"] } } });
  await fetch(`http://${endpoint}/v2/auth/roles/guest`, { method: "PUT", headers: v2Login, body: grant });
  await page.getByText("the v2 guest role may write").waitFor();
}

/** Uses the page to create a role that may read one prefix, and a user with that role. */
async function addReader(page: Page): Promise<void> {
  const dialog = page.getByRole("dialog");
  await page.getByRole("button", { name: "New role" }).click();
  await dialog.getByLabel("Name").fill("readers");
  await dialog.getByRole("button", { name: "Create" }).click();
  await page.getByRole("row", { name: "readers" }).getByRole("button", { name: "Grant permission" }).click();
  await dialog.getByLabel("Access").selectOption("read");
  await dialog.getByLabel("Key", { exact: true }).fill("mine/");
  await dialog.getByRole("button", { name: "Grant" }).click();
  await page.getByRole("row", { name: "readers" }).getByText("mine/").waitFor();
  await page.getByRole("button", { name: "New user" }).click();
  await dialog.getByLabel("Name").fill("reader");
  await dialog.getByLabel("Password").fill(password);
  await dialog.getByRole("button", { name: "Create" }).click();
  await page.getByLabel("Grant a role to reader").selectOption("readers");
  await page.getByRole("button", { name: "Revoke the role readers from reader" }).waitFor();
}
