/** Scenario for the forms, which it fills in by keystrokes with the slips that people make, on a phone's screen. */
import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { EtcdClient, ServerProcess } from "../../harness/index.ts";
import { closePage, goTo, openPage } from "./browser.ts";
import type { Scenario } from "./scenario.ts";

const phone = { viewport: { width: 320, height: 640 } };

export const formsScenario: Scenario = {
  title: "forms name the cause of an error, keep what was typed, and fit a phone",
  run: async ({ browser, binary }) => {
    const server = await ServerProcess.start({ binary });
    const client = new EtcdClient(server.endpoint);
    try {
      await fetch(`http://${server.endpoint}/v2/keys/folder/old?value=1`, { method: "PUT" });
      const watched = await openPage(browser, `http://${server.endpoint}/dashboard/#keys`, phone);
      const { page } = watched;

      await createV2Key(page);
      await createKeyWithTtl(page);
      await editWithDetour(page, client);
      await showRenewedLease(page, client);
      await createUserTwice(page);
      await grantPermission(page, client);
      await importWrongFileFirst(page);
      await filterByPrefix(page, client);
      await logInWithTypo(page, client);
      await closePage(watched);
    } finally {
      client.close();
      await server.stop();
    }
  },
};

/** Replaces the text of the field that has the focus, and presses Enter. */
async function retype({ keyboard }: Page, text: string): Promise<void> {
  await keyboard.press("Control+A");
  await keyboard.type(`${text}\n`);
}

async function openDialog(page: Page, name: string): Promise<void> {
  await page.getByRole("button", { name }).click();
  await page.getByRole("dialog").waitFor();
}

/** Asserts that no control or heading reaches beyond the screen. */
async function assertFits(page: Page): Promise<void> {
  const outside = await page.evaluate<
    string[]
  >(`[...document.querySelectorAll("button, input, select, textarea, h1, .top a")]
    .filter((element) => element.getBoundingClientRect().right > innerWidth)
    .map((element) => element.outerHTML.slice(0, 80))`);
  assert.deepEqual(outside, [], page.url());
}

async function createV2Key(page: Page): Promise<void> {
  // The page opens on the v2 keys, because there are no others.
  await page.getByRole("treeitem", { name: "folder/" }).waitFor();
  await openDialog(page, "New key");

  for (const [name, cause] of [
    ["/folder/", "after the last slash"],
    ["../members", 'cannot have "."'],
    ["/folder/old", "already exists"],
    ["/folder/old/below", "rejected the request: Not a directory"],
  ] as const) {
    await retype(page, name);
    await page.getByRole("alert").getByText(cause).waitFor();
  }

  await retype(page, "without-slash");
  await page.getByRole("region", { name: "Key /without-slash" }).getByText("Modified index").waitFor();
}

async function createKeyWithTtl(page: Page): Promise<void> {
  const { keyboard } = page;
  await goTo(page, "keys/v3");
  await openDialog(page, "New key");
  await keyboard.type("config");
  await keyboard.press("Escape");
  await page.getByText("Press Escape again").waitFor();

  for (const key of ["Tab", "1", "Tab", "ArrowDown", "Tab"]) await keyboard.press(key);
  await assertFits(page);
  await retype(page, "99999999999");
  await page.getByRole("alert").getByText("too large lease TTL").waitFor();

  await retype(page, "3000");
  await page
    .getByRole("region", { name: "Key config" })
    .getByText(/^(49|50) min/)
    .waitFor();
  await assertFits(page);
}

/** Checks that an edit survives a visit to other pages, and still notices a change that was made meanwhile. */
async function editWithDetour(page: Page, client: EtcdClient): Promise<void> {
  await page.getByRole("button", { name: "Edit" }).press("Enter");
  await page.keyboard.type("draft");
  await assertFits(page);

  for (const view of ["keys/v3", "cluster", "graphs", "operations", "live/follow"]) {
    await goTo(page, view);
    await page.locator(`main.view-${view.split("/")[0]}`).waitFor();
    await assertFits(page);
  }
  await client.call("KV.Put", { key: Buffer.from("config"), value: Buffer.from("theirs") });

  await goTo(page, "keys/v3?key=config");
  assert.match(await page.getByRole("textbox", { name: "Value" }).inputValue(), /draft/);
  await page.keyboard.press("Control+Enter");
  await page.getByRole("button", { name: "Discard my changes" }).click();
  await page.getByRole("button", { name: "Edit" }).waitFor();
  await page.locator("pre", { hasText: "theirs" }).waitFor();
}

async function showRenewedLease(page: Page, client: EtcdClient): Promise<void> {
  const { ID: lease } = await client.call("Lease.LeaseGrant", { TTL: 53 });
  await client.call("KV.Put", { key: Buffer.from("service"), lease });
  await goTo(page, "keys/v3?key=service");
  await page.getByText(/^4\d s$/).waitFor();

  await fetch(new URL("/v3/lease/keepalive", page.url()), { method: "POST", body: `{"ID": "${lease}"}` });
  await page.getByText(/^5\d s$/).waitFor();
}

async function createUserTwice(page: Page): Promise<void> {
  await goTo(page, "users");
  for (const outcome of [page.getByRole("cell", { name: "ann" }).first(), page.getByText("already exists")]) {
    await openDialog(page, "New user");
    // Enter before the password only moves to that field.
    await page.keyboard.type("ann\nsecret\n");
    await outcome.waitFor();
    await assertFits(page);
  }
  await page.getByRole("button", { name: "Cancel" }).press("Enter");
}

async function grantPermission(page: Page, client: EtcdClient): Promise<void> {
  await openDialog(page, "New role");
  await page.keyboard.type("\nreaders\n");

  await page.getByRole("row", { name: "readers" }).getByRole("button", { name: "Grant permission" }).press("Enter");
  await page.getByText("An empty prefix grants access to all keys.").waitFor();
  await assertFits(page);
  for (const key of ["Home", "Tab", "x", "Backspace"]) await page.keyboard.press(key);
  await page.keyboard.type("app/\n");
  await page.getByRole("row", { name: "readers" }).getByText("app/").waitFor();

  const { perm } = await client.call("Auth.RoleGet", { role: "readers" });
  assert.deepEqual(perm, [{ permType: "Read", key: Buffer.from("app/"), rangeEnd: Buffer.from("app0") }]);
}

async function importWrongFileFirst(page: Page): Promise<void> {
  await goTo(page, "keys/v3");
  await openDialog(page, "Import");
  const dialog = page.getByRole("dialog");
  const choose = (text: string) =>
    dialog.getByLabel(/^File/).setInputFiles({ name: "app.json", mimeType: "text/plain", buffer: Buffer.from(text) });
  const submit = dialog.getByRole("button", { name: "Import", exact: true });

  await choose('{"app/colour": "blue"');
  await dialog
    .getByRole("alert")
    .getByText(/line 1/)
    .waitFor();
  assert.ok(await submit.isDisabled());
  await assertFits(page);

  await choose('{"app/colour": "blue"}');
  await dialog.getByText(/^1 to create/).waitFor();
  await submit.press("Enter");
  await page.getByText(/Imported app.json: 1 created/).waitFor();
}

async function filterByPrefix(page: Page, client: EtcdClient): Promise<void> {
  await client.call("KV.Put", { key: Buffer.from("a&b #1/team/key") });
  await goTo(page, "operations/usage");
  await page.getByRole("button", { name: "Scan" }).press("Shift+Tab");
  await retype(page, "a&b #1/");
  await page.getByText("team/").first().waitFor();
  await assertFits(page);
}

async function logInWithTypo(page: Page, client: EtcdClient): Promise<void> {
  await client.call("Auth.UserAdd", { name: "root", password: "sésame" });
  await client.call("Auth.UserGrantRole", { user: "root", role: "root" });
  await client.call("Auth.AuthEnable", {});
  await page.reload();

  await page.getByLabel("User", { exact: true }).focus();
  await page.keyboard.type("root\nSÉSAME\n");
  await page.getByRole("alert").getByText("invalid user ID or password").waitFor();
  await assertFits(page);

  await retype(page, "sésame");
  await page.getByRole("button", { name: /Log out/ }).waitFor();
}
