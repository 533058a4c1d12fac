/**
 * Dashboard scenario in which a user with write access to one prefix reads Kubernetes objects, restores a version of a
 * key and a deleted key, follows a link into a long folder, and exports and imports keys.
 */
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { deflateRawSync } from "node:zlib";
import { runInProcess } from "@etcd-ts/ctl/testing";
import { crc32c } from "@node-rs/crc32";
import type { Page } from "playwright-core";
import { encodePod, ServerProcess } from "../../harness/index.ts";
import { closePage, goTo, openPage } from "./browser.ts";
import type { Scenario, ScenarioParts } from "./scenario.ts";

interface Story {
  readonly page: Page;
  /** Runs etcdctl as root, and returns its output. */
  readonly etcdctl: (line: string, input?: string | Uint8Array) => Promise<string>;
  readonly shoot: ScenarioParts["shoot"];
}

const clusterTitle = "<b>production";

const authCommands = [
  "user add root:pw",
  "user grant-role root root",
  "user add dev:pw",
  "role add dev",
  "role grant-permission dev readwrite app/ --prefix",
  "role grant-permission dev readwrite web/ --prefix",
  "role grant-permission dev read /registry/ --prefix",
  "user grant-role dev dev",
  "auth enable",
];

export const dataScenario: Scenario = {
  title: "a user reads Kubernetes objects, restores a version, and exports and imports a prefix",
  run: async ({ browser, binary, shoot }) => {
    const server = await ServerProcess.start({
      binary,
      flags: ["--bcrypt-cost", "4", "--dashboard-title", clusterTitle],
    });
    const etcdctl: Story["etcdctl"] = async (line, input = "") => {
      const flags = [
        "--endpoints",
        server.endpoint,
        "--user",
        "root:pw",
        "--command-timeout=60s",
        "--dial-timeout=60s",
      ];
      const { code, stdout, stderr } = await runInProcess({ args: [...flags, ...line.split(" ")], stdin: input });
      assert.equal(code, 0, stderr);
      return Buffer.from(stdout).toString();
    };

    try {
      for (const line of authCommands) await etcdctl(line);
      const watched = await openPage(browser, `http://${server.endpoint}/dashboard/#keys/v3?prefix=app/`);
      const { page } = watched;
      await page.getByRole("heading", { name: `Log in to ${clusterTitle}` }).waitFor();
      await page.getByLabel("User", { exact: true }).fill("dev");
      await page.getByLabel("Password").fill("pw");
      await page.getByRole("button", { name: "Log in", exact: true }).click();

      const parts = [decodeAndRestore, exportPrefix, importFile, restoreDeleted, followLink, importSparse, readFrames];
      for (const part of parts) await part({ page, etcdctl, shoot });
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
  await page.getByText(/302.keys. The file/).waitFor();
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

  await dialog.getByLabel(/^Delete keys/).check();
  await dialog.getByText(/301 to delete.*not atomic/).waitFor();
  await submit.click();
  await dialog.waitFor({ state: "detached" });
  await page.getByText("Imported app.yaml: 1 created, 1 updated, 301 deleted, 0 unchanged, 2 skipped.").waitFor();
  await shoot(page, "imported");
  assert.equal(await etcdctl("get a --from-key"), "app/<b>\n007\napp/mode\nno\napp/session\n1\n");
}

async function restoreDeleted({ page, etcdctl, shoot }: Story): Promise<void> {
  for (const value of ["precious", "mistake"]) {
    await etcdctl(`put app/config ${value}`);
    await etcdctl("del app/config");
  }

  await goTo(page, "keys/v3?prefix=app/&key=app/config");
  await page.getByText(/This key was deleted at revision/).waitFor();
  await page
    .getByRole("button", { name: /created/ })
    .nth(1)
    .click();
  await shoot(page, "deleted");
  await page.getByRole("button", { name: "Restore this version" }).click();
  await page.getByRole("dialog").getByText(clusterTitle).waitFor();
  await page.getByRole("button", { name: "Restore", exact: true }).click();

  await page.getByRole("button", { name: "Edit" }).waitFor();
  assert.equal(await etcdctl("get app/config --print-value-only"), "precious\n");
  assert.ok((await page.title()).startsWith(`${clusterTitle} · `));

  const colourOf = (button: string) =>
    page.evaluate(`getComputedStyle(document.querySelector("footer ${button}")).color`);
  assert.equal(await page.locator("footer .danger").textContent(), "Delete all");
  assert.notEqual(await colourOf(".danger"), await colourOf(".quiet"));
}

async function followLink({ page, etcdctl, shoot }: Story): Promise<void> {
  await etcdctl("import -", Array.from({ length: 1_500 }, (_, at) => `app/tenants/${1_000 + at}/plan: x\n`).join(""));

  await goTo(page, "cluster");
  await goTo(page, "keys/v3?prefix=app/&key=app/tenants/2100/plan");
  await page.getByRole("treeitem", { name: "plan", selected: true }).waitFor();
  await page.getByRole("treeitem", { name: "2100/", expanded: true }).waitFor();
  await shoot(page, "link");
}

/** Imports two keys between which lie thousands of others, and some that the user may not read. */
async function importSparse({ page, etcdctl }: Story): Promise<void> {
  await etcdctl("put other 1");
  await goTo(page, "keys/v3");
  await page.getByRole("button", { name: "Import" }).click();

  let requestCount = 0;
  page.on("request", (request) => {
    if (request.postData()?.includes('"serializable":false') || /"limit":[1-9]/.test(request.postData() ?? ""))
      requestCount++;
  });

  const dialog = page.getByRole("dialog");
  const buffer = Buffer.from("app: {a: 1, z: 1}\nweb: {hosts: [x]}");
  await dialog.getByLabel(/^File/).setInputFiles({ name: "app.yaml", mimeType: "text/plain", buffer });
  await dialog.getByText(/pass --nested/).waitFor();
  await dialog.getByLabel(/--nested/).check();
  await dialog.getByText(/^3 to create/).waitFor();
  assert.ok(requestCount < 10, `the preview needed ${requestCount} reads`);

  await dialog.getByRole("button", { name: "Import", exact: true }).click();
  await page.getByText(/Imported app.yaml: 3 created/).waitFor();
  assert.equal(await etcdctl("get web/ --prefix"), "web/hosts/0\nx\n");
}

/** Returns an object of less than 128 bytes in the frame of kube-apiserver's storage compression. */
function compressed(object: object): Uint8Array {
  const json = JSON.stringify(object);
  const head = Buffer.from("\0k8s\x01");
  const body = Buffer.concat([Buffer.of(json.length), deflateRawSync(json)]);
  const checksum = Buffer.alloc(4);
  checksum.writeUInt32LE(crc32c(Buffer.concat([head, body])));
  return Buffer.concat([head, checksum, body]);
}

async function readFrames({ page, etcdctl }: Story): Promise<void> {
  for (const n of [1, 2]) {
    await etcdctl(
      "put web/map",
      compressed({ apiVersion: "v1", kind: "ConfigMap", metadata: { managedFields: [n] }, n }),
    );
  }
  await goTo(page, "keys/v3?prefix=web/&key=web/map");
  await page.locator(".value .hljs-attr", { hasText: '"managedFields"' }).waitFor();
  await page.getByRole("button", { name: "History" }).click();
  await page.getByText("metadata.managedFields is not shown.").waitFor();

  await etcdctl("put web/secret", compressed({ apiVersion: "v1", kind: "Secret", data: { password: "hunter2" } }));
  await etcdctl("put /registry/secrets/a/b hunter2");
  for (const place of ["prefix=web/&key=web/secret", "prefix=/registry/&key=/registry/secrets/a/b"]) {
    await goTo(page, `keys/v3?${place}`);
    await page.getByText("The data of this Secret is hidden.").waitFor();
    assert.doesNotMatch(await page.content(), /hunter2/);
    await page.getByRole("button", { name: "Show secret data" }).click();
    await page.locator(".value", { hasText: "hunter2" }).waitFor();
  }
}
