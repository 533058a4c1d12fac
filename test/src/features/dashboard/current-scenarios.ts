/** Scenarios in which the page must follow changes of keys, permissions and the connection, and fit a phone. */
import assert from "node:assert/strict";
import { goTo, rowWith } from "./browser.ts";
import { button, logInAsReader, poll, story } from "./story.ts";

export const currentScenarios = [
  story("current: Refresh repeats a search", async ({ page, put }) => {
    await put("v3", "hit-1", "");
    await goTo(page, "keys/v3");
    await page.getByRole("searchbox", { name: "Key contains" }).fill("hit");
    await button(page, "hit-1").waitFor();
    await put("v3", "hit-2", "");
    await button(page, "Refresh").click();
    await button(page, "hit-2").waitFor();
  }),

  story("current: a key and a folder that were opened during an outage load after it", async ({ page, put }) => {
    for (const key of ["dir/inner", "k"]) await put("v3", key, "back");
    await goTo(page, "keys/v3");
    await page.getByRole("treeitem", { name: "k" }).waitFor();
    await page.context().setOffline(true);
    await poll(page, page.locator(".view.stale"));
    // Both clicks fall into one frame, in which the opened folder has not yet moved the key's row on the screen.
    await page.evaluate(`for (const row of document.querySelectorAll("[role=treeitem]")) row.click()`);
    await page.getByRole("region", { name: "Key k" }).getByText("unreachable").waitFor();

    await page.context().setOffline(false);
    await poll(page, page.locator(".value", { hasText: "back" }));
    await page.getByRole("treeitem", { name: "inner" }).waitFor();
    await page.getByText("unreachable").first().waitFor({ state: "detached" });
  }),

  story("current: the page follows the user's permissions", async (parts) => {
    const { page, put, etcdctl } = parts;
    await put("v3", "mine/1", "");
    await logInAsReader(parts);
    await goTo(page, "keys/v3?prefix=mine/&key=mine/1");
    const readOnly = page.getByText("You have read-only access");
    await readOnly.waitFor();

    await etcdctl("role grant-permission ann readwrite mine/ --prefix");
    await poll(page, button(page, "Edit"));
    await etcdctl("role grant-permission ann read mine/ --prefix");
    await poll(page, readOnly);
    assert.equal(await button(page, "Delete all").count(), 0);

    await goTo(page, "users");
    await etcdctl("user grant-role ann root");
    await poll(page, rowWith(page, "ann"));
    await etcdctl("role add latecomers");
    await poll(page, page.getByRole("cell", { name: "latecomers", exact: true }));
  }),

  story("current: a limited user sees the leases of their own keys", async (parts) => {
    const { page, etcdctl } = parts;
    for (const keys of [["mine/1"], ["theirs/1"], ["mine/2", "theirs/2"], []]) {
      const [, lease] = (await etcdctl("lease grant 600")).split(" ");
      for (const key of keys) await etcdctl(`put ${key} 1 --lease ${lease}`);
    }
    await logInAsReader(parts);
    await goTo(page, "live/leases");
    await rowWith(page, "mine/1").waitFor();
    assert.equal(await page.locator("tbody tr").count(), 1);
    assert.equal(await button(page, "Revoke").count(), 0);

    await goTo(page, "keys/v3?key=mine/2");
    await etcdctl("role grant-permission ann readwrite mine/ --prefix");
    await poll(page, button(page, "Edit"));
    await button(page, "Edit").click();
    assert.equal(await page.getByLabel("Time to live (TTL)").inputValue(), "keep");
  }),

  story("current: a wrong v2 password is reported, and the right one opens the key", async ({ page, put, v2 }) => {
    await put("v2", "/k", "secret");
    await v2("PUT", "auth/users/root", { user: "root", password: "pw" });
    await v2("PUT", "auth/enable");
    await v2("PUT", "auth/roles/guest", { role: "guest", revoke: { kv: { read: ["/*"], write: ["/*"] } } });
    await goTo(page, "keys/v2?key=/k");

    for (const [password, outcome] of [
      ["wrong", page.getByRole("alert").getByText("Wrong user or password")],
      ["pw", page.locator(".value", { hasText: "secret" })],
    ] as const) {
      await page.getByLabel("User").fill("root");
      await page.getByLabel("Password").fill(password);
      await button(page, "Log in to v2").click();
      await outcome.waitFor();
    }
  }),

  story("current: History and Users are readable at a width of 390 px", async ({ page, put, etcdctl, shoot }) => {
    for (let version = 0; version < 14; version++) await put("v3", "k", `v${version}`);
    for (const line of ["user add ann:pw", "role add developers", "user grant-role ann developers"])
      await etcdctl(line);
    await etcdctl("role grant-permission developers readwrite app/ --prefix");
    await page.setViewportSize({ width: 390, height: 780 });

    await goTo(page, "keys/v3?key=k");
    await button(page, "History").click();
    await button(page, "Older").waitFor();
    await shoot(page, "phone-history");
    const revision = (await page.locator(".history ol b").first().boundingBox())!;
    const size = (await page.locator(".history ol span").first().boundingBox())!;
    assert.ok(size.y >= revision.y + revision.height - 1, "the size is on a line of its own");

    await goTo(page, "users");
    await button(page, "Grant permission").waitFor();
    await shoot(page, "phone-users");
    const heights = await page.evaluate<number[]>(
      `[...document.querySelectorAll("td button")].map((one) => one.offsetHeight)`,
    );
    assert.ok(Math.max(...heights) < 34, `a button's label wraps: ${heights}`);
    const labelHeight = await page.evaluate<string>(`(() => {
      const cell = document.querySelector("td[data-column=Permissions]");
      cell.style.alignItems = "start";
      return getComputedStyle(cell, "::before").height;
    })()`);
    assert.ok(Number.parseFloat(labelHeight) < 26, `"Permissions" wraps: ${labelHeight}`);
  }),
];
