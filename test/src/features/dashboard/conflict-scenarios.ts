/** Scenarios in which another client changes what the user is about to overwrite or delete. */
import assert from "node:assert/strict";
import { goTo, rowWith } from "./browser.ts";
import { button, confirm, poll, story } from "./story.ts";

export const conflictScenarios = [
  story("conflict: Delete keeps a value that was written while its dialog was open", async ({ page, put, get }) => {
    for (const space of ["v3", "v2"] as const) {
      await put(space, "/k", "seen");
      await goTo(page, `keys/${space}?key=/k`);
      await page.getByText(space === "v3" ? "Mod revision" : "Modified index").waitFor();
      await button(page, "Delete").click();
      await put(space, "/k", "unseen");
      await poll(page, page.locator(".value", { hasText: "unseen" }));

      await confirm(page, "Delete");
      await page.getByRole("dialog").locator(".added", { hasText: "unseen" }).waitFor();
      await button(page, "Delete anyway").dispatchEvent("click", { detail: 2 });
      assert.equal(await get(space, "/k"), "unseen");

      await confirm(page, "Delete anyway");
      await page.getByText("Select a key").waitFor();
      assert.equal(await get(space, "/k"), undefined);
    }
  }),

  story("conflict: an edit that begins during a reload keeps its revision and TTL", async ({ page, put, get }) => {
    await put("v3", "k", "seen");
    await goTo(page, "keys/v3?key=k");
    await button(page, "Edit").waitFor();

    // Press Edit while the request for the new value is pending.
    await page.route("**/kv/range", async (route) => {
      if (!route.request().postData()!.includes("_only")) await button(page, "Edit").click();
      await route.continue();
    });
    const reload = page.waitForResponse(async (response) =>
      (await response.text().catch(() => "")).includes(btoa("unseen")),
    );
    await put("v3", "k", "unseen");
    await reload;
    await page.unroute("**/kv/range");
    await page.getByLabel("Time to live (TTL)").selectOption("seconds");
    await page.getByRole("textbox", { name: "Value" }).fill("mine");

    await goTo(page, "cluster");
    await page.locator("main.view-cluster").waitFor();
    await goTo(page, "keys/v3?key=k");
    await button(page, "Save").click();
    await page.getByRole("alert").locator(".removed", { hasText: "unseen" }).waitFor();
    assert.equal(await page.getByLabel("Time to live (TTL)").inputValue(), "seconds");
    await page.getByRole("textbox", { name: "Value" }).press("Control+Enter");
    assert.equal(await get("v3", "k"), "unseen");
  }),

  story("conflict: the editor warns before it overwrites a key whose TTL has ended", async (parts) => {
    const { page, etcdctl, v2, get } = parts;
    const [, lease] = (await etcdctl("lease grant 600")).split(" ");
    await etcdctl(`put /k 1 --lease ${lease}`);
    await v2("PUT", "keys/k?value=1&ttl=600");
    const ends = { v3: () => etcdctl(`lease revoke ${lease}`), v2: () => v2("DELETE", "keys/k") };

    for (const space of ["v3", "v2"] as const) {
      await goTo(page, `keys/${space}?key=/k`);
      await page.getByText(space === "v3" ? "Mod revision" : "Modified index").waitFor();
      await button(page, "Edit").click();
      await ends[space]();
      await button(page, "Save").click();
      await page.getByText("the key will not expire").waitFor();
      assert.equal(await get(space, "/k"), undefined);

      await page.getByLabel("Time to live (TTL)").selectOption("seconds");
      await button(page, "Overwrite").click();
      await page.locator(".facts", { hasText: /TTL(5\d s|1 min)/ }).waitFor();
    }
  }),

  story("conflict: the 11th version shows its value, and its restore can be retried", async ({ page, put, get }) => {
    for (let version = 1; version <= 13; version++) await put("v3", "k", `v${version}.`);
    await goTo(page, "keys/v3?key=k");
    await button(page, "History").click();
    await button(page, "Older").waitFor();
    await page.getByRole("list", { name: "Revisions" }).getByRole("button").nth(10).click();
    await page.locator(".added", { hasText: "v3." }).waitFor();

    await button(page, "Restore this version").click();
    await put("v3", "k", "unseen");
    await confirm(page, "Restore");
    await page.getByRole("dialog").locator(".removed", { hasText: "unseen" }).waitFor();
    assert.equal(await get("v3", "k"), "unseen");
    await confirm(page, "Restore");
    await page.locator(".value", { hasText: "v3." }).waitFor();
  }),

  story("conflict: Delete all asks again about new keys, and keeps its prefix", async ({ page, put, get }) => {
    for (const space of ["v3", "v2"] as const) {
      for (const key of ["/a/dir/1", "/b/1"]) await put(space, key, "seen");
      await goTo(page, `keys/${space}?prefix=/a/`);
      await page.getByRole("treeitem", { name: "dir/" }).waitFor();
      await button(page, "Delete all").click();
      await put(space, "/a/dir/2", "unseen");
      await confirm(page, space === "v3" ? "Delete 1 key" : "Delete all keys");
      await page.getByRole("alert").getByText("Another client wrote keys").waitFor();
      assert.equal(await get(space, "/a/dir/2"), "unseen");

      // The browser's Back button also works while a dialog is open.
      await goTo(page, `keys/${space}?prefix=/b/`);
      await page.getByRole("treeitem", { name: "dir/" }).waitFor({ state: "detached" });
      await confirm(page, space === "v3" ? "Delete 2 keys" : "Delete all keys");
      await page.getByRole("dialog").waitFor({ state: "detached" });
      assert.deepEqual([await get(space, "/a/dir/2"), await get(space, "/b/1")], [undefined, "seen"]);
    }
  }),

  story("conflict: Delete all spares the v2 root, however it is typed, and hidden keys", async ({ page, put, get }) => {
    for (const key of ["/a/dir/_hidden", "/a/shown"]) await put("v2", key, "1");
    await goTo(page, "keys/v2?prefix=/a/");
    await page.getByRole("treeitem", { name: "shown" }).waitFor();
    const prefix = page.getByRole("searchbox", { name: "Key prefix" });
    await prefix.fill("//");
    await page.getByRole("treeitem", { name: "a/" }).waitFor();
    assert.equal(await button(page, "Delete all").count(), 0);

    await prefix.fill("/a/");
    await page.getByRole("treeitem", { name: "shown" }).waitFor();
    await button(page, "Delete all").click();
    await confirm(page, "Delete all keys");
    await page.getByRole("alert").getByText("/a/dir was not deleted").waitFor();
    assert.deepEqual([await get("v2", "/a/dir/_hidden"), await get("v2", "/a/shown")], ["1", undefined]);
  }),

  story("conflict: Revoke asks again if a key was attached to the lease", async ({ page, etcdctl, get }) => {
    const [, lease] = (await etcdctl("lease grant 600")).split(" ");
    await goTo(page, "live/leases");
    await rowWith(page, "none").getByRole("button", { name: "Revoke" }).click();
    await etcdctl(`put late unseen --lease ${lease}`);
    await confirm(page, "Revoke");
    await page.getByRole("dialog").getByRole("link", { name: "late" }).waitFor();
    assert.equal(await get("v3", "late"), "unseen");
    await confirm(page, "Revoke");
    await page.getByText("There are no leases.").waitFor();
  }),
];
