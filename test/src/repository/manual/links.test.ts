/**
 * Checks the file and anchor of every relative Markdown link, and of every docs/ path in code, alerts or the Helm
 * chart.
 */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join, posix } from "node:path";
import { test } from "node:test";
import { readText, repositoryRoot, trackedPaths } from "../tidy/index.ts";

function withoutCode(page: string): string {
  return page.replaceAll(/^```.*?^```$/gms, "");
}

/** Returns the anchors that GitHub gives the headings of a page. */
function anchorsOf(path: string): string[] {
  return [...withoutCode(readText(path) ?? "").matchAll(/^#+ (.*)$/gm)].map(([, heading = ""]) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\w -]/g, "")
      .replaceAll(" ", "-"),
  );
}

/** Returns the link targets in a file, as paths from the repository's root with optional anchors. */
function targetsOf(path: string): string[] {
  const text = readText(path) ?? "";
  if (!path.endsWith(".md")) return text.match(/(?<![\w/])docs\/[\w/-]+\.md(#[\w-]+)?/g) ?? [];
  const links = [...withoutCode(text).matchAll(/(?:\]\(|\bsrc(?:set)?=")(?!\w+:)([^\s)"]+)/g)];
  return links.map(([, link = ""]) => (link.startsWith("#") ? path + link : posix.join(posix.dirname(path), link)));
}

function exists(target: string): boolean {
  const [path = "", anchor] = target.split("#");
  return existsSync(join(repositoryRoot, path)) && (anchor === undefined || anchorsOf(path).includes(anchor));
}

/** Returns the Markdown files directly in `folder` to which no link in `targets` leads. */
function unlinked(folder: string, targets: readonly string[]): string[] {
  const pages = trackedPaths().filter((path) => posix.dirname(path) === folder && path.endsWith(".md"));
  assert.ok(pages.length > 10, `${pages.length} pages in ${folder}`);
  return pages.filter((page) => !targets.includes(page));
}

test("the README's table of the manual, which is also the site's navigation, lists every page", () => {
  const [, table = ""] = readText("README.md")!.split(/^## Manual$/m);
  assert.deepEqual(unlinked("docs", table.match(/docs\/[\w-]+\.md/g) ?? []), []);
});

test("the index of the design decisions lists every ADR", () => {
  const index = "docs/adr/README.md";
  assert.deepEqual(unlinked("docs/adr", [index, ...targetsOf(index)]), []);
});

test("links lead to files and headings that exist", () => {
  const links = trackedPaths().flatMap((path) => targetsOf(path).map((target) => ({ path, target })));
  assert.ok(links.length > 300, `${links.length} links`);
  assert.deepEqual(
    links.filter(({ target }) => !exists(target)).map(({ path, target }) => `${path}: ${target}`),
    [],
  );
});

test("the pages of the npm package link only to files that it has", () => {
  const { files } = JSON.parse(readText("package.json")!) as { files: string[] };
  const isPacked = (path: string) => [...files, "README.md", "LICENSE"].includes(path.split(/[/#]/)[0]!);
  const pages = trackedPaths().filter((path) => path.endsWith(".md") && isPacked(path));
  assert.deepEqual(
    pages.flatMap((page) => targetsOf(page).flatMap((target) => (isPacked(target) ? [] : `${page}: ${target}`))),
    [],
  );
});

test("no link in the manual leads to its own section", () => {
  const circular = trackedPaths()
    .filter((path) => /^docs\/[\w-]+\.md$/.test(path))
    .flatMap((path) => {
      const sections = withoutCode(readText(path) ?? "").split(/^#+ .*$/m);
      return anchorsOf(path).flatMap((anchor, at) =>
        sections[at + 1]!.includes(`](#${anchor})`) ? `${path}#${anchor}` : [],
      );
    });
  assert.deepEqual(circular, []);
});
