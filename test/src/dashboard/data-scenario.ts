/**
 * Dashboard scenario in which a user with write access to one prefix reads Kubernetes objects, restores a version of a key, and
 * exports and imports keys.
 */
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import type { Page } from "playwright-core";
import { bin, encodePod, runProgram, ServerProcess } from "../harness/index.ts";
import { closePage, goTo, openPage } from "./browser.ts";
import type { Scenario, ScenarioParts } from "./scenario.ts";

interface Story {
  readonly page: Page;
  /** Runs etcdctl as root, and returns its output. */
  readonly etcdctl: (line: string, input?: string | Uint8Array) => Promise<string>;
  readonly shoot: ScenarioParts["shoot"];
}

const authCommands = [
  "user add root:pw",
  "user grant-role root root",
  "user add dev:pw",
  "role add dev",
  "role grant-permission dev readwrite app/ --prefix",
  "user grant-role dev dev",
  "auth enable",
];

export const dataScenario: Scenario = {
  title: "a user reads Kubernetes objects, restores a version, and exports and imports a prefix",
  run: async ({ browser, binary, shoot }) => {
    const server = await ServerProcess.start({ binary, flags: ["--bcrypt-cost", "4"] });
    const etcdctl: Story["etcdctl"] = async (line, input = "") => {
      const args = ["--endpoints", server.endpoint, "--user", "root:pw", ...line.split(" ")];
      const { code, stdout, stderr } = await runProgram(bin("etcdctl"), args, { input });
      assert.equal(code, 0, stderr);
      return stdout;
    };

    try {
      for (const line of authCommands) await etcdctl(line);
      const watched = await openPage(browser, `http://${server.endpoint}/dashboard/#keys/v3?prefix=app/`);
      const { page } = watched;
      await page.getByLabel("User", { exact: true }).fill("dev");
      await page.getByLabel("Password").fill("pw");
      await page.getByRole("button", { name: "Log in", exact: true }).click();

      for (const part of [decodeAndRestore, exportPrefix, importFile]) await part({ page, etcdctl, shoot });
      await closePage(watched);
    } finally {
      await server.stop();
    }
  },
};

async function decodeAndRestore({ page, etcdctl, shoot }: Story): Promise<void> {
  await etcdctl("put app/pod", encodePod(1));
  const original = await etcdctl("get app/pod --hex");
  await etcdctl("put app/pod", encodePod(2));

  await goTo(page, "keys/v3?prefix=app/&key=app/pod");
  await page.locator(".value .hljs-attr", { hasText: '"containers"' }).waitFor();
  await shoot(page, "decoded");

  await page.getByRole("button", { name: "History" }).click();
  await page.locator(".difference .added", { hasText: '"uid"' }).first().waitFor();
  await page.getByRole("button", { name: /created/ }).click();
  await page.getByRole("button", { name: "Restore this version" }).click();
  await shoot(page, "restore");
  await page.getByRole("button", { name: "Restore", exact: true }).click();

  await page.getByRole("button", { name: "Decoded" }).waitFor();
  assert.equal(await etcdctl("get app/pod --hex"), original);

  // Invalid hexadecimal must not be saved by the keyboard shortcut either.
  await page.getByRole("button", { name: "Edit" }).click();
  await page.getByRole("textbox", { name: "Value" }).fill("0z");
  await page.getByText("Invalid hexadecimal").waitFor();
  await page.keyboard.press("Control+Enter");
  await page.getByText("Nothing was saved").waitFor();
  assert.equal(await etcdctl("get app/pod --hex"), original);
  await page.getByRole("button", { name: "Cancel" }).click();
}

async function exportPrefix({ page, etcdctl }: Story): Promise<void> {
  const [, lease] = (await etcdctl("lease grant 600")).split(" ");
  await etcdctl(`put app/session 1 --lease ${lease}`);
  await etcdctl("import -", Array.from({ length: 300 }, (_, index) => `app/old/${index}: x\n`).join(""));

  await page.getByRole("button", { name: "Export" }).click();
  await page.getByText(/302.keys at revision/).waitFor();
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("button", { name: "Download" }).click(),
  ]);

  assert.equal(await readFile(await download.path(), "utf8"), await etcdctl("export app/"));
}

async function importFile({ page, etcdctl, shoot }: Story): Promise<void> {
  const dialog = page.getByRole("dialog");
  const submit = dialog.getByRole("button", { name: "Import", exact: true });
  const choose = (text: string) =>
    dialog.getByLabel(/^File/).setInputFiles({ name: "app.yaml", mimeType: "text/plain", buffer: Buffer.from(text) });

  await page.getByRole("button", { name: "Import" }).click();
  await choose("app/a: 1\napp/a: 2\n");
  await dialog.getByText(/Cannot read app.yaml: line 2/).waitFor();
  assert.ok(await submit.isDisabled());

  await choose("app/<b>: 007\napp/mode: no\napp/session: 2\nother: 1\n");
  await dialog
    .getByText("2 to create, 0 to update, 0 to delete, 0 unchanged, 2 skipped. The import is atomic.")
    .waitFor();
  await etcdctl("put app/mode theirs");
  await submit.click();
  await dialog.getByText(/Another client changed a key.* 0 of 2/).waitFor();
  await dialog.getByText("update app/mode").click();
  await dialog.locator(".removed", { hasText: "theirs" }).waitFor();
  await shoot(page, "import");

  await dialog.getByRole("checkbox").check();
  await dialog.getByText(/301 to delete.*not atomic/).waitFor();
  await submit.click();
  await dialog.waitFor({ state: "detached" });
  assert.equal(await etcdctl("get a --from-key"), "app/<b>\n007\napp/mode\nno\napp/session\n1\n");
}
