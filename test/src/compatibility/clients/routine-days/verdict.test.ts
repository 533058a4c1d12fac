import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { EventName } from "./events.ts";
import { findDifferences, intendedDifferences, type Outcome, silentLoss } from "./verdict.ts";

const kept: Outcome = { server: "Go", library: { name: "a" }, route: "direct", ability: "jobs watch", loss: undefined };
const lost: Outcome = { ...kept, server: "etcd-ts", loss: "ended" };

test("a loss is a difference if one of the references does not share it", () => {
  assert.deepEqual(findDifferences("same password", [lost], [lost, kept]), [
    { subject: "a, direct, jobs watch", detail: "survives on Go, but here: ended", isIntended: false },
  ]);
  assert.deepEqual(findDifferences("same password", [lost], [lost, lost]), []);
  assert.deepEqual(findDifferences("same password", [kept], [lost, kept]), []);
});

test("another library, route or ability sets no expectation", () => {
  const others: Outcome[] = [
    { ...kept, library: { name: "b" } },
    { ...kept, route: "proxied" },
    { ...kept, ability: "lock" },
  ];
  assert.deepEqual(findDifferences("same password", [lost], others), []);
});

test("a library must keep what its previous release keeps", () => {
  const successor = { ...lost, library: { name: "b", predecessor: "a" } };
  assert.equal(findDifferences("same password", [successor], [successor, kept]).length, 1);
});

test("an intended difference excuses only its own abilities", () => {
  const bothWatches = (outcome: Outcome): Outcome[] => [outcome, { ...outcome, ability: "config watch" }];
  const [jobs, config] = findDifferences("revoked permission", bothWatches(lost), bothWatches(kept));
  assert.equal(jobs?.isIntended, true);
  assert.equal(config?.isIntended, false);
});

test("an intended difference does not excuse a silent loss, unless the library cannot report that loss", () => {
  const isIntended = (event: EventName, name: string) => {
    const library = { name };
    return findDifferences(event, [{ ...lost, library, loss: silentLoss }], [{ ...kept, library }])[0]?.isIntended;
  };
  assert.equal(isIntended("revoked permission", "clientv3"), false);
  assert.equal(isIntended("revoked permission", "python-etcd3"), true);
  assert.equal(isIntended("changed password", "python-etcd3"), false);
});

test("each intended difference names a section of the manual, and the page names its silent libraries", () => {
  for (const { manual, silentLibraries = [] } of intendedDifferences) {
    const [page = "", anchor = ""] = manual.split("#");
    const text = readFileSync(new URL(`../../../../../${page}`, import.meta.url), "utf8");
    assert.match(text, new RegExp(`^#+ ${anchor.replaceAll("-", "[- ]")}$`, "im"), manual);
    for (const name of silentLibraries) assert(text.includes(name), `${page} does not name ${name}`);
  }
});
