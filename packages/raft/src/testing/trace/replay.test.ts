// Replays the recorded traces in testdata/, and checks that the replay reports any difference from the recorded output.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { diffOf, replayTrace } from "./index.ts";

const testdata = fileURLToPath(new URL("../../../testdata/", import.meta.url));
const traces = readdirSync(testdata, { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".txt"));

const differencesIn = (text: string) => replayTrace(text).filter(({ passed }) => !passed);

for (const name of traces.sort()) {
  test(`replaying ${name} produces the recorded output`, () => {
    const text = readFileSync(`${testdata}${name}`, "utf8");
    assert.ok(replayTrace(text).length > 0);
    assert.equal(differencesIn(text).map(diffOf).join("\n"), "");
  });
}

test("replaying a trace whose expected output is wrong reports the lines that differ", () => {
  const [wrong, ...more] = differencesIn(`
add-nodes 1 voters=(1) index=3
----
ok

campaign 1
----
ok

raft-state
----
1: StateLeader (Voter) Term:1 Lead:1
`);
  assert.equal(more.length, 0);
  assert.equal(diffOf(wrong!), "- 1: StateLeader (Voter) Term:1 Lead:1\n+ 1: StateCandidate (Voter) Term:1 Lead:0");
});

test("a trace command that throws, for example for an unknown node, has the error message as its output", () => {
  const [wrong] = differencesIn("campaign 7\n----\nok\n");
  assert.equal(wrong?.actual, "thrown: there is no node 7");
});

test("an unknown command in a trace produces the output `unknown command`", () => {
  assert.equal(replayTrace("wait 1\n----\nunknown command\n")[0]?.passed, true);
});

test("a trace can contain comments, continued lines and expected output with blank lines", () => {
  const [one, ...more] = replayTrace("# nothing\nwait \\\n  1\n----\n----\na\n\nb\n----\n----\n");
  assert.equal(more.length, 0);
  assert.equal(one?.directive, "wait  1");
  assert.equal(one?.expected, "a\n\nb");
});
