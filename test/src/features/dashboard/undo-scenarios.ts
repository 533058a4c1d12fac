/** Scenarios in which the user gets deleted keys back, at once or later, and imports a folder under another name. */
import assert from "node:assert/strict";
import { goTo } from "./browser.ts";
import { button, confirm, logInAsReader, poll, type Story, story } from "./story.ts";

/** Creates `count` keys, which are named `prefix` and a number from 10000 on. */
function fill({ etcdctl }: Story, prefix: string, count: number): Promise<string> {
  return etcdctl("import -", Array.from({ length: count }, (_, at) => `${prefix}${10_000 + at}: v${at}\n`).join(""));
}

export const undoScenarios = [
  story("undo: Undo restores only what Delete all removed, and skips leased keys", async (parts) => {
    const { page, etcdctl, put, get, shoot } = parts;
    for (const name of ["earlier", "kept", "later", "racing", "rewritten"]) await put("v3", `a/${name}`, "old");
    const [, lease] = (await etcdctl("lease grant 600")).split(" ");
    await etcdctl(`put a/lock holder --lease ${lease}`);
    await etcdctl("del a/earlier");

    await goTo(page, "keys/v3?prefix=a/");
    await button(page, "Delete all").click();
    await confirm(page, "Delete 5 keys");
    await page.getByText(/Deleted 5.keys under a\//).waitFor();
    await shoot(page, "undo-offer");
    for (const name of ["later", "new", "rewritten"]) await put("v3", `a/${name}`, "theirs");
    await etcdctl("del a/later");

    await button(page, "Undo").click();
    await page.getByText(/Left alone: 2.keys/).waitFor();
    await page.getByText("skip a/lock: its lease is live").waitFor();
    await shoot(page, "undo");
    await put("v3", "a/racing", "theirs");
    await confirm(page, "Restore");
    await page.getByText("Another client changed a key").waitFor();
    await page.getByText(/^1 to create/).waitFor();
    await confirm(page, "Restore");
    await page.getByText("Restored deleted keys: 1 created").waitFor();
    assert.equal(
      await etcdctl("get a/ --prefix"),
      "a/kept\nold\na/new\ntheirs\na/racing\ntheirs\na/rewritten\ntheirs\n",
    );

    await put("v2", "/a/1", "old");
    await goTo(page, "keys/v2?prefix=/a/");
    await page.getByRole("treeitem", { name: "1" }).waitFor();
    await button(page, "Delete all").click();
    await confirm(page, "Delete all keys");
    await page.getByRole("dialog").waitFor({ state: "detached" });
    assert.equal(await get("v2", "/a/1"), undefined);
    assert.equal(await page.getByRole("button", { name: /Undo|Deleted keys/ }).count(), 0);
  }),

  story("undo: Undo works after a Delete all that stopped halfway, and reports a compaction", async (parts) => {
    const { page, etcdctl, put } = parts;
    await fill(parts, "a/", 5_010);
    await goTo(page, "keys/v3?prefix=a/");
    await button(page, "Delete all").click();
    await put("v3", "a/15005", "theirs");
    const before = await etcdctl("get a/ --prefix");
    await confirm(page, "Delete 5,010 keys");
    await page.getByText("so the deletion stopped").waitFor();
    await confirm(page, "Cancel");

    await button(page, "Undo").click();
    await confirm(page, "Restore");
    await page.getByText("Restored deleted keys: 5,000 created").waitFor();
    assert.equal(await etcdctl("get a/ --prefix"), before);

    await poll(page, page.locator("footer", { hasText: /5,010.keys/ }));
    await button(page, "Delete all").click();
    await confirm(page, "Delete 5,010 keys");
    await page.getByRole("dialog").waitFor({ state: "detached" });
    await etcdctl(`compaction ${JSON.parse(await etcdctl("get a -w json")).header.revision}`);
    await button(page, "Undo").click();
    await page.getByText(/The history was compacted.*only from a backup/).waitFor();
    assert.ok(await button(page, "Restore").isDisabled());
  }),

  story("undo: the list of deleted keys survives a reload, and obeys permissions", async (parts) => {
    const { page, etcdctl, put, get, shoot } = parts;
    await fill(parts, "mine/", 1_100);
    await put("v3", "other", "secret");
    for (const keys of ["other", "mine/10000", "mine/ --prefix"]) await etcdctl(`del ${keys}`);
    const { revision } = JSON.parse(await etcdctl("get a -w json")).header;

    await goTo(page, "keys/v3?prefix=mine/");
    await button(page, "Deleted keys").click();
    await page.reload();
    await button(page, "Show more").click();
    await button(page, "mine/10399").click();
    await page.getByText(/This key was deleted at revision/).waitFor();
    await shoot(page, "deleted-keys");

    await logInAsReader(parts);
    await button(page, "mine/10000").waitFor();
    assert.equal(await button(page, "Restore all").count(), 0);
    const [listing] = await Promise.all([page.waitForRequest(/api\/deleted/), button(page, "Refresh").click()]);
    const statusOf = async (query: string) =>
      (await page.request.get(listing.url().replace(/\?.*/, query), { headers: listing.headers() })).status();
    assert.deepEqual(await Promise.all(["", "?since=x", "?start=%C3"].map(statusOf)), [403, 400, 400]);

    await etcdctl("role grant-permission ann readwrite mine/ --prefix");
    await poll(page, button(page, "Restore all"));
    await page.getByLabel("Deleted since revision").fill(String(revision));
    await button(page, "mine/10000").waitFor({ state: "detached" });
    await button(page, "Restore all").click();
    await confirm(page, "Restore");
    await page.getByText("Restored deleted keys: 1,099 created").waitFor();
    await page.getByText("The history has no such deleted keys.").waitFor();
    assert.deepEqual([await get("v3", "mine/10000"), await get("v3", "mine/11099")], [undefined, "v1099"]);
  }),

  story(
    "undo: a read-only dashboard lists deleted keys, and offers no restore",
    async ({ page, etcdctl, put }) => {
      await put("v3", "a/1", "old");
      await etcdctl("del a/1");
      await goTo(page, "keys/v3?prefix=a/&deleted=1");
      await page.getByText("read-only").waitFor();
      await button(page, "a/1").click();
      await page.getByText(/This key was deleted at revision/).waitFor();
      assert.equal(await page.getByRole("button", { name: "Restore" }).count(), 0);
    },
    ["--dashboard-read-only"],
  ),

  story("import: the folder replaces the file's prefix, or is put before each key", async (parts) => {
    const { page, etcdctl, put, shoot } = parts;
    for (const key of ["tenants/012/plan", "tenants/900/stale"]) await put("v3", key, "gold");
    const buffer = Buffer.from(await etcdctl("export tenants/012/"));
    await goTo(page, "keys/v3?prefix=tenants/900/");
    await page.getByRole("treeitem", { name: "stale" }).waitFor();
    await button(page, "Import").click();
    await page.getByLabel(/^File/).setInputFiles({ name: "012.jsonl", mimeType: "text/plain", buffer });
    await page.getByText("skip tenants/012/plan: it is outside the prefix").waitFor();

    const filePrefix = page.getByLabel("Prefix in the file");
    await filePrefix.fill("");
    await page.getByText("create tenants/900/tenants/012/plan").waitFor();
    await filePrefix.fill("tenants/012");
    await page.getByText("has a double slash").waitFor();
    await filePrefix.fill("tenants/012/");
    await page.getByLabel(/^Delete keys/).check();
    await page.getByText("delete tenants/900/stale").waitFor();
    await shoot(page, "import-moved");
    await confirm(page, "Import");
    await page.getByText("Imported 012.jsonl").waitFor();
    assert.equal(await etcdctl("get tenants/ --prefix"), "tenants/012/plan\ngold\ntenants/900/plan\ngold\n");
  }),
];
