/**
 * The system's Chromium, driven through playwright-core. Every page records its errors: failed scripts, content
 * security policy violations, and dialogs opened by injected text. All host names resolve to this machine, so no test
 * can reach anything else.
 */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { type Browser, type BrowserContextOptions, chromium, type Locator, type Page } from "playwright-core";

const programs = ["chromium", "chromium-browser", "google-chrome", "google-chrome-stable"];
/** The timeout for an element to appear on a page. */
const patienceMs = 20_000;
/**
 * Pattern of the console error to ignore. The browser logs it for requests to members that a test killed on purpose.
 */
const expected = /Failed to load resource/;

/** A browser page and its errors so far. */
export interface WatchedPage {
  readonly page: Page;
  readonly problems: readonly string[];
}

/** Returns the path of Chromium; undefined where it is not installed. */
export function findChromium(): string | undefined {
  const folders = (process.env["PATH"] ?? "").split(delimiter);
  return programs.flatMap((program) => folders.map((folder) => join(folder, program))).find(existsSync);
}

/** Starts a headless browser with a fresh profile and without smooth scrolling. */
export function openBrowser(executablePath: string): Promise<Browser> {
  const args = ["--host-resolver-rules=MAP * 127.0.0.1", "--disable-smooth-scrolling"];
  return chromium.launch({ executablePath, args });
}

/** Opens a URL in a new browser context, and starts recording the page's errors. */
export async function openPage(
  browser: Browser,
  url: string,
  options: BrowserContextOptions = {},
): Promise<WatchedPage> {
  const context = await browser.newContext({ viewport: { width: 1280, height: 860 }, locale: "en-GB", ...options });
  context.setDefaultTimeout(patienceMs);
  const page = await context.newPage();
  const problems: string[] = [];
  page.on("pageerror", (error) => problems.push(String(error)));
  page.on("console", (message) => {
    if (message.type() === "error" && !expected.test(message.text())) problems.push(message.text());
  });
  page.on("dialog", (dialog) => {
    problems.push(`dialog: ${dialog.message()}`);
    void dialog.dismiss();
  });
  await page.goto(url);
  return { page, problems };
}

/** Asserts that the page recorded no errors, and closes its browser context. */
export async function closePage({ page, problems }: WatchedPage): Promise<void> {
  assert.deepEqual(problems, []);
  await page.context().close();
}

/** Opens a view of the dashboard, such as `live/locks`, without reloading the page. */
export async function goTo(page: Page, view: string): Promise<void> {
  await page.goto(`${page.url().replace(/#.*/, "")}#${view}`);
}

/** Returns the first table row that contains all these texts. */
export function rowWith(page: Page, ...texts: readonly string[]): Locator {
  return texts.reduce((rows, hasText) => rows.filter({ hasText }), page.getByRole("row")).first();
}
