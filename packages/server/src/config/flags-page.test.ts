/** Checks that docs/flags.md matches the flag table, from which it is generated. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { type FlagRow, flagGroups } from "./flag-table.ts";

const head = `# Flags

\`etcd --help\` prints these flags. Every flag can also be set as an environment variable: \`--data-dir\` is \`ETCD_DATA_DIR\`. Setting both a flag
and its environment variable is an error.

\`--config-file FILE\` reads all settings from a YAML file; other flags and environment variables are then ignored. The key in the file is
the flag's name, unless the last column gives another.

Values use etcd's syntax: durations as \`1m30s\`, booleans as \`--flag\` or \`--flag=false\`, and comma-separated lists.
Durations may also be given in days, as \`7d\`, and sizes with a unit, as \`8GiB\` (powers of 1024) or \`8GB\` (powers of 1000).
`;

const notes: Readonly<Record<FlagRow["status"], string>> = {
  ready: "",
  inert: " *Accepted; has no effect in this server.*",
  later: " *Not available.*",
};

function rowText(row: FlagRow): string {
  const value = row.value === "" ? "" : `\`${row.value.replaceAll("|", "\\|")}\``;
  const file = row.file === undefined ? "" : `\`${row.file}\``;
  const note = notes[row.status] + (row.onJournal === undefined ? "" : " *Raft only.*");
  return `| \`--${row.name}\` | ${value} | ${row.help.replaceAll("|", "\\|")}${note} | ${file} |`;
}

function flagsPage(): string {
  const groups = flagGroups.map(({ title, rows }) =>
    [
      `\n## ${title}\n`,
      "| flag | default | description | config file key |",
      "| --- | --- | --- | --- |",
      ...rows.map(rowText),
      "",
    ].join("\n"),
  );
  return head + groups.join("");
}

test("docs/flags.md matches the flag table; REWRITE_GOLDEN=1 regenerates it", () => {
  const path = new URL("../../../../docs/flags.md", import.meta.url);
  if (process.env["REWRITE_GOLDEN"] === "1") writeFileSync(path, flagsPage());
  assert.equal(readFileSync(path, "utf8"), flagsPage());
});
