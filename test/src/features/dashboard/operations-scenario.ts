/**
 * Dashboard scenario in which an operator examines a Kubernetes store: its objects, its size, its limits, its backup
 * and a replica of it.
 */
import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Page } from "playwright-core";
import { EtcdClient, encodePod, podKey, ServerProcess } from "../../harness/index.ts";
import { closePage, goTo, openPage, rowWith } from "./browser.ts";
import type { Scenario, ScenarioParts } from "./scenario.ts";

const secretKey = "/registry/secrets/shop/db-login";
const secretData = btoa("hunter2");
const metadata = { name: "db-login", namespace: "shop", labels: { app: "<i>db</i>" } };
const secret = JSON.stringify({ apiVersion: "v1", data: { password: secretData }, kind: "Secret", metadata });

export const operationsScenario: Scenario = {
  title: "an operator finds Kubernetes objects, and sees usage, limits, the backup and a replica",
  run: async ({ browser, binary, shoot }) => {
    const folder = await mkdtemp(join(tmpdir(), "dashboard-backup-"));
    const archive = pathToFileURL(folder).href;
    const server = await ServerProcess.start({ binary, flags: ["--backup-url", archive, "--memory-limit", "2GiB"] });
    const client = new EtcdClient(server.endpoint);
    let replica: ServerProcess | undefined;
    try {
      for (let pod = 0; pod < 20; pod++) await client.call("KV.Put", { key: podKey(pod), value: encodePod(pod) });
      const watched = await openPage(browser, `http://${server.endpoint}/dashboard/#live/follow`);
      const { page } = watched;
      await page.getByText("Waiting for the next change").waitFor();
      await client.call("KV.Put", { key: Buffer.from(secretKey), value: Buffer.from(secret) });
      await rowWith(page, "db-login", "Secret, hidden").waitFor();
      await shoot(page, "secret-change");
      await showsObjects(page, shoot);
      await showsUsageAndLimits(page, shoot);
      await goTo(page, "operations/backup");
      await page.getByRole("heading", { name: /The newest restorable change is .* old/ }).waitFor();
      await page.getByText("Revision 22,").waitFor();
      await shoot(page, "backup");
      replica = await ServerProcess.start({ binary, flags: ["--replica-of", archive] });
      await page.goto(`http://${replica.endpoint}/dashboard/`);
      await page.getByText(/Following timeline .* at revision 22/).waitFor();
      await shoot(page, "replica");
      await page.goto(`http://${server.endpoint}/dashboard/`);
      await rm(folder, { recursive: true });
      await writeFile(folder, "a file in place of the archive");
      await client.call("KV.Put", { key: podKey(0), value: encodePod(0) });
      await page.getByRole("heading", { name: /n1 is up, with \d+ problem/ }).waitFor({ timeout: 60_000 });
      await goTo(page, "operations/doctor");
      await page.getByText("The backup fails on n1").waitFor();
      await page.getByText("etcdutl snapshot verify").waitFor();
      await shoot(page, "doctor");
      await closePage(watched);
    } finally {
      client.close();
      await Promise.all([server.stop(), replica?.stop()]);
      await rm(folder, { recursive: true, force: true });
    }
  },
};

async function showsObjects(page: Page, shoot: ScenarioParts["shoot"]): Promise<void> {
  await goTo(page, "keys");
  const object = page.getByRole("region", { name: "Kubernetes object" });
  const open = async (text: string) => {
    await page.getByRole("searchbox", { name: "Key contains" }).fill(text);
    await page.getByRole("list", { name: "Matching keys" }).getByRole("button").filter({ hasText: text }).click();
  };
  const [, , , namespace = "", name = ""] = Buffer.from(podKey(3)).toString().split("/");
  await open(name);
  for (const text of ["Pod", namespace, name]) await object.getByText(text, { exact: true }).waitFor();
  await shoot(page, "pod");
  await open("B-LOG");
  await object.getByText("app=<i>db</i>").waitFor();
  await shoot(page, "secret");
  const reveal = page.getByRole("button", { name: "Show secret data" });
  for (const part of ["Value", "History", "Edit"]) {
    await page.getByRole("button", { name: part, exact: true }).click();
    await reveal.waitFor();
    assert.equal(await page.getByText(secretData).or(page.locator("textarea")).count(), 0, part);
  }
  await shoot(page, "secret-edit");
  for (const name of ["Cancel", "Edit"]) await page.getByRole("button", { name, exact: true }).click();
  await reveal.click();
  assert.equal(await page.getByRole("textbox", { name: "Value" }).inputValue(), secret);
}

async function showsUsageAndLimits(page: Page, shoot: ScenarioParts["shoot"]): Promise<void> {
  await goTo(page, "operations/usage?prefix=/");
  await page.getByRole("link", { name: /registry/ }).click();
  await rowWith(page, "/registry/pods/").getByRole("cell", { name: "20", exact: true }).waitFor();
  await shoot(page, "usage");
  const settings = {
    quota: { prefix: btoa("/registry/pods/"), max_keys: 24 },
    "rate-limit": { name: "user:batch", writes: 50 },
  };
  for (const [name, body] of Object.entries(settings)) {
    const response = await fetch(new URL(`/v3/${name}/set`, page.url()), {
      method: "POST",
      body: JSON.stringify(body),
    });
    assert.equal(response.status, 200, await response.text());
  }
  await page.getByRole("button", { name: "Limits" }).click();
  await rowWith(page, "/registry/pods/", "20 of 24").waitFor();
  await rowWith(page, "user:batch", "50").waitFor();
  await page.locator('td[data-column="Memory"]', { hasText: /of 2/ }).waitFor();
  await shoot(page, "limits");
}
