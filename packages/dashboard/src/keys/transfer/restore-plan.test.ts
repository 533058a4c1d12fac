import assert from "node:assert/strict";
import { test } from "node:test";
import { guardRevision } from "@etcd-ts/data";
import type { HttpRequest } from "../../adapters/index.ts";
import { Connection } from "../../api/index.ts";
import { fromArray } from "../../lib/byte-string.ts";
import { planRestore, type RestoreScope } from "./restore-plan.ts";

/** Each deleted key, with the revision of its deletion and its lease. Only lease 1 is live. */
const deletions = [
  { key: "a/1", revision: 10 },
  { key: "a/2", revision: 11 },
  { key: "a/3", revision: 12 },
  { key: "a/expired", revision: 12, lease: "2" },
  { key: "a/lock", revision: 12, lease: "1" },
];

/** Plans against a fake member that lists one key per page. A key's value is the revision at which it was read. */
async function plan(scope: Omit<RestoreScope, "prefix">, compactRevision = 0) {
  const respond = ({ path, body }: HttpRequest): object => {
    if (path.endsWith("timetolive")) return body!.includes('"1"') ? { TTL: "5", grantedTTL: "9" } : { TTL: "-1" };
    if (path.endsWith("txn")) {
      const reads: { request_range: { key: string; revision: number } }[] = JSON.parse(body!).success;
      const responses = reads.map(({ request_range: { key, revision } }) => {
        const { lease } = deletions.find((one) => one.key === atob(key))!;
        return { response_range: { kvs: [{ key, value: btoa(String(revision)), lease }] } };
      });
      return { responses };
    }

    const query = new URLSearchParams(path.split("?")[1]);
    const at = Number(query.get("start"));
    const { key, revision } = deletions[at]!;
    const isListed = revision >= Number(query.get("since")) && revision > compactRevision;
    const next = at + 1 < deletions.length ? String(at + 1) : null;
    return { keys: isListed ? [{ key: btoa(key), revision }] : [], next, compactRevision };
  };
  const connection = new Connection({
    sendRequest: async (request) => ({ status: 200, text: JSON.stringify(respond(request)) }),
    readLines: () => assert.fail("nobody watches here"),
  });

  const made = await planRestore(connection, { prefix: "a/", ...scope }, new AbortController().signal);
  assert.ok(made.changes.every((change) => guardRevision(change) === 0));
  return { ...made, created: made.changes.map(({ key, target }) => `${fromArray(key)}=${fromArray(target!.value)}`) };
}

const undo = {
  since: 10,
  steps: [
    { revision: 10, count: 3 },
    { revision: 12, count: 3 },
  ],
};

test("a restore creates each key with the value before its own deletion, and skips keys with leases", async () => {
  const { created, skipped, warnings } = await plan({ since: 0 });
  assert.deepEqual(created, ["a/1=9", "a/2=10", "a/3=11"]);
  assert.deepEqual(
    skipped.map(({ key, reason }) => `${fromArray(key)}: ${reason.split(",")[0]}`),
    ["a/expired: its lease no longer exists", "a/lock: its lease is live"],
  );
  assert.deepEqual(warnings, []);
});

test("an undo omits what another client deleted between its steps, and counts the keys written since", async () => {
  const { created, warnings } = await plan(undo);
  assert.deepEqual(created, ["a/1=9", "a/3=11"]);
  assert.match(warnings.join(), /^Left alone: 2.keys written since the deletion\.$/);
});

test("an undo restores the steps that a compaction has left, and reports the compaction", async () => {
  const { created, warnings } = await plan(undo, 10);
  assert.deepEqual(created, ["a/3=11"]);
  assert.equal(warnings.length, 1);
  assert.match(warnings[0]!, /compacted at revision 10/);
});
