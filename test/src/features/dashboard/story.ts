/** The frame of a short scenario: one server, one page, and another client that changes keys meanwhile. */
import assert from "node:assert/strict";
import { runInProcess } from "@etcd-ts/ctl/testing";
import type { Locator, Page } from "playwright-core";
import { ServerProcess } from "../../harness/index.ts";
import { closePage, openPage } from "./browser.ts";
import type { Scenario, ScenarioParts } from "./scenario.ts";

/** The page of a scenario, and the other client. That client is root, with the password `pw`, once there are users. */
export interface Story extends Pick<ScenarioParts, "shoot"> {
  readonly page: Page;
  /** Runs etcdctl, and returns its output. */
  readonly etcdctl: (line: string, stdin?: string) => Promise<string>;
  /** Sends a request to a path below `/v2/`. */
  readonly v2: (method: string, path: string, body?: object) => Promise<Response>;
  readonly put: (space: "v2" | "v3", key: string, value: string) => Promise<unknown>;
  readonly get: (space: "v2" | "v3", key: string) => Promise<string | undefined>;
}

function clientOf(endpoint: string): Omit<Story, "page" | "shoot"> {
  const etcdctl: Story["etcdctl"] = async (line, stdin = "") => {
    const flags = ["--endpoints", endpoint, "--user", "root:pw", "--command-timeout=60s", "--dial-timeout=60s"];
    const { code, stdout, stderr } = await runInProcess({ args: [...flags, ...line.split(" ")], stdin });
    assert.equal(code, 0, stderr);
    return Buffer.from(stdout).toString();
  };
  const v2: Story["v2"] = (method, path, body) =>
    fetch(`http://${endpoint}/v2/${path}`, {
      method,
      headers: { Authorization: `Basic ${btoa("root:pw")}` },
      body: body === undefined ? null : JSON.stringify(body),
    });

  return {
    etcdctl,
    v2,
    put: (space, key, value) =>
      space === "v3" ? etcdctl(`put ${key} ${value}`) : v2("PUT", `keys${key}?value=${value}`),
    get: async (space, key) => {
      if (space === "v3") return (await etcdctl(`get ${key}`)).split("\n")[1];
      const { node } = (await (await v2("GET", `keys${key}`)).json()) as { node?: { value: string } };
      return node?.value;
    },
  };
}

/** Returns a scenario that runs `steps` on the dashboard of a new server, which gets `flags`. */
export function story(title: string, steps: (story: Story) => Promise<void>, flags: readonly string[] = []): Scenario {
  const run: Scenario["run"] = async ({ browser, binary, shoot }) => {
    const server = await ServerProcess.start({ binary, flags: ["--bcrypt-cost", "4", ...flags] });
    try {
      const watched = await openPage(browser, `http://${server.endpoint}/dashboard/`);
      await steps({ page: watched.page, shoot, ...clientOf(server.endpoint) });
      await closePage(watched);
    } finally {
      await server.stop();
    }
  };
  return { title, run };
}

/** Returns the button with exactly this name. */
export function button(within: Page | Locator, name: string): Locator {
  return within.getByRole("button", { name, exact: true });
}

/** Presses a button of the open dialog. */
export function confirm(page: Page, name: string): Promise<void> {
  return button(page.getByRole("dialog"), name).click();
}

/** Makes the page poll at once, as it does when its tab is shown again, and waits for the outcome. */
export async function poll(page: Page, outcome: Locator): Promise<void> {
  await page.evaluate(`document.dispatchEvent(new Event("visibilitychange"))`);
  await outcome.waitFor();
}

/** Enables authentication, and logs in as a user who may read the prefix `mine/`. */
export async function logInAsReader({ page, etcdctl }: Story): Promise<void> {
  for (const name of ["root", "ann"])
    for (const line of [`user add ${name}:pw`, `role add ${name}`, `user grant-role ${name} ${name}`])
      await etcdctl(line);
  await etcdctl("role grant-permission ann read mine/ --prefix");
  await etcdctl("auth enable");

  await poll(page, button(page, "Log in"));
  await page.getByLabel("User", { exact: true }).fill("ann");
  await page.getByLabel("Password").fill("pw");
  await button(page, "Log in").click();
  await page.getByRole("button", { name: /Log out/ }).waitFor();
}
