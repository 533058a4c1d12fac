/**
 * Builds the manual's website, and reads it in the system's Chromium: the search, the diagrams, and the layout on a
 * phone. `--built` uses the last build, and `--shots FOLDER` saves screenshots.
 */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Browser, BrowserContextOptions, Page } from "playwright-core";
import { closePage, findChromium, openBrowser, openPage, type WatchedPage } from "../../features/dashboard/index.ts";
import { defineSuite, runProgram } from "../../harness/index.ts";
import { repositoryRoot } from "../tidy/index.ts";

const html = join(repositoryRoot, "site/dist/html");
const origin = "http://manual.test";
/** How many search results a reader sees without scrolling. */
const resultsSeen = 3;

/** Questions of a new user, each with a text that its answer contains. */
const questions: Readonly<Record<string, string>> = {
  "two of three machines are gone": "--keep this",
  "run a job once": "claimTick",
  "I deleted keys by mistake": "etcdctl rollback",
  "how do I back up to S3": "s3://bucket",
  "my certificates have expired": "etcdutl cert renew",
  "database space exceeded": "etcdctl alarm disarm",
  "add a node to the cluster": "--join",
  "install on Kubernetes": "helm install",
  "switch from Go etcd without downtime": "Switch one member at a time",
  "require a password": "etcdctl auth enable",
  "set up a three node cluster": "etcdutl init cluster",
  "only one instance should process the queue": "withLock",
  "cluster has no leader": "--keep this",
  "are reads consistent": "Reads are linearizable",
};

/** Runs the site suite, and returns the exit code. */
export const main = defineSuite({
  name: "site",
  options: { built: false, shots: "" },
  checks: ({ options, fixture }) => {
    const chromium = findChromium() ?? "chromium";
    const sharedBrowser = fixture(async ({ defer }) => {
      if (!options.built) await buildSite();

      const browser = await openBrowser(chromium);
      defer(() => browser.close());
      return browser;
    });

    const check = (name: string, device: BrowserContextOptions, read: (page: Page) => Promise<unknown>) => ({
      name,
      needs: [chromium],
      run: async () => {
        const watched = await openSite(await sharedBrowser(), device);
        const result = await read(watched.page);
        if (options.shots !== "") await watched.page.screenshot({ path: join(options.shots, `${name}.png`) });
        await closePage(watched);
        return result;
      },
    });

    return [
      check("search", {}, answersQuestions),
      check("diagrams", { colorScheme: "dark" }, drawsDiagrams),
      check("phone", { viewport: { width: 390, height: 844 } }, fitsPhone),
    ];
  },
});

async function buildSite(): Promise<void> {
  const { code, stdout, stderr } = await runProgram(process.execPath, [join(repositoryRoot, "scripts/site.mjs")], {
    timeout: 540_000,
  });
  assert.equal(code, 0, stdout + stderr);
}

/**
 * Opens a page whose requests are served from the built files. A request for anything else is reported as a problem.
 */
async function openSite(browser: Browser, device: BrowserContextOptions): Promise<WatchedPage> {
  const watched = await openPage(browser, "about:blank", device);
  await watched.page.route("**/*", async (route) => {
    const url = new URL(route.request().url());
    const path = join(html, url.pathname.replace(/\/$/, "/index.html"));
    if (url.origin === origin && existsSync(path)) return await route.fulfill({ path });

    (watched.problems as string[]).push(`${url} is not part of the site`);
    await route.abort();
  });
  return watched;
}

/** Asks each question: one click opens the search, and the second a result whose section must have the answer. */
async function answersQuestions(page: Page): Promise<string> {
  await page.goto(`${origin}/`, { waitUntil: "networkidle" });

  const ranks: number[] = [];
  const unanswered: string[] = [];
  for (const [question, answer] of Object.entries(questions)) {
    const links = await search(page, question);
    await page.keyboard.press("Escape");

    const sections: string[] = [];
    for (const link of links) sections.push(await sectionAt(page, link));

    const rank = sections.findIndex((section) => section.includes(answer)) + 1;
    if (rank === 0) unanswered.push(`${question}: ${links.join(", ")}`);
    ranks.push(rank);
  }
  assert.deepEqual(unanswered, []);

  const [first] = await search(page, "run a job once");
  await page.locator("a.result").first().click();
  await page.waitForURL(`${origin}${first}`);
  return `the answers are the results number ${ranks.join(", ")}`;
}

/** Opens the search, and returns the links of the first results. */
async function search(page: Page, question: string): Promise<string[]> {
  const results = page.locator("a.result");
  await page.getByRole("button", { name: "Search" }).click();

  // The dialog remembers the last question.
  await page.locator("#localsearch-input").fill("");
  await results.first().waitFor({ state: "detached" });
  await page.locator("#localsearch-input").fill(question);
  await results.first().waitFor();

  const links = await results.evaluateAll((all) => all.map((result) => result.getAttribute("href") ?? ""));
  return links.slice(0, resultsSeen);
}

/** Returns the text from the heading that `link` names to the next heading. */
function sectionAt(page: Page, link: string): Promise<string> {
  return page.evaluate(`(async () => {
    const [path, id] = ${JSON.stringify(link)}.split("#");
    const parsed = new DOMParser().parseFromString(await (await fetch(path)).text(), "text/html");
    let text = "";
    let next = parsed.getElementById(id).nextElementSibling;
    for (; next !== null && !/^H\\d$/.test(next.tagName); next = next.nextElementSibling) text += next.textContent;
    return text;
  })()`);
}

async function drawsDiagrams(page: Page): Promise<void> {
  for (const name of ["adr/0030-witness", "architecture"]) {
    await page.goto(`${origin}/docs/${name}.html`);
    await page.locator(".diagram svg").first().waitFor();
    await page.locator(".diagram:empty").first().waitFor({ state: "detached" });
  }
  await page.locator(".diagram").last().scrollIntoViewIfNeeded();
  assert.match((await page.locator("html").getAttribute("class")) ?? "", /\bdark\b/);
}

async function fitsPhone(page: Page): Promise<void> {
  for (const path of [
    "",
    "docs/flags.html",
    "docs/api.html",
    "docs/architecture.html",
    "docs/disaster-recovery.html",
  ]) {
    await page.goto(`${origin}/${path}`);
    assert.equal(await page.evaluate("document.documentElement.scrollWidth"), 390, `/${path} scrolls sideways`);
  }
}
