/** Reads instructions from a build's manual, so that a check does what a reader would do. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";

/** A setting of a config file or of the chart, with a dotted name if it is nested. */
export type Setting = readonly [name: string, value: string];

/** Returns the text of a page below `docs/`. */
export function readPage(root: string, page: string): string {
  return readFileSync(join(root, "docs", page), "utf8");
}

/** Returns the text from a heading to the next one, or undefined if the page lacks the heading. */
export function sectionOf(page: string, heading: string): string | undefined {
  return page.split(/^#{2,} /m).find((section) => section.startsWith(`${heading}\n`));
}

/**
 * Returns the settings that the text spells out as inline code, such as `name: value`. Code blocks do not count,
 * because they are examples for a new installation.
 */
export function settingsIn(text: string): Setting[] {
  const prose = text.replace(/^```.*?^```/gms, "");
  return Array.from(prose.matchAll(/`([a-z][\w.-]*)(?:: |=)([^`\s]+)`/g), ([, name = "", value = ""]) => [name, value]);
}

/** Returns the content of the first YAML block in a section. Throws if it has none. */
export function exampleIn(section: string): object {
  const block = /^```yaml\n(.*?)^```/ms.exec(section)?.[1];
  assert(block !== undefined, `this section has no YAML example: ${section}`);
  return parse(block);
}
