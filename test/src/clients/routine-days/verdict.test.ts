import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { findDifferences, intendedDifferences, type Outcome } from "./verdict.ts";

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

test("each intended difference names a section of the manual", () => {
  for (const { manual } of intendedDifferences) {
    const [page = "", anchor = ""] = manual.split("#");
    const text = readFileSync(new URL(`../../../../${page}`, import.meta.url), "utf8");
    assert.match(text, new RegExp(`^#+ ${anchor.replaceAll("-", "[- ]")}$`, "im"), manual);
  }
});
