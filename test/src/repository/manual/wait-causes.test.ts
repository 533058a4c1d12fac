/** Checks that the manual's table of the causes of a wait is that of the code. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { waitCauses } from "@etcd-ts/server/testing";
import { readText } from "../tidy/index.ts";

const endings = {
  comparison: "once it has compared its data with all voters",
  otherHistoryGone: "once the other timeline's members are empty",
  flags: "once you restart it with corrected flags",
  backup: "once the backup can be restored",
  nothing: "never",
};

test("the recovery reference has a row for each cause of a wait", () => {
  const rows = Object.entries(waitCauses).map(
    ([code, one]) => `| \`${code}\` | ${one.summary} | ${endings[one.endsBy]} |`,
  );
  const table = `| --- | --- | --- |\n${rows.join("\n")}\n\n`;
  assert.ok(readText("docs/recovery-reference.md")?.includes(table), `the table must be:\n${table}`);
});
