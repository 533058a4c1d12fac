/** Tests which differences from a recorded v3 response the replay reports, and which it tolerates. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { compareResponse } from "./compare.ts";
import { summarizeEvents } from "./summaries.ts";
import { Variables } from "./variables.ts";

test("changed, missing and surplus values are each reported with their path", () => {
  assert.deepEqual(
    compareResponse({ count: "1", more: true, kvs: ["a"] }, { count: 1, kvs: ["a", "b"], header: "R+1" }),
    [
      'response.count: expected "1", got 1',
      "response.more: expected true, got nothing",
      'response.kvs[1]: expected nothing, got "b"',
      'response.header: expected nothing, got "R+1"',
    ],
  );
});

test("a remaining TTL may differ from the recording by 3 s or 10 %, but must have the same JSON type", () => {
  const accepted = (want: string, candidates: string[]) =>
    candidates.filter((got) => compareResponse(want, got).length === 0);

  assert.deepEqual(accepted("~10", ["~6", "~7", "~13", "~14", "#~10", "10"]), ["~7", "~13"]);
  assert.deepEqual(accepted("~100", ["~89", "~90"]), ["~90"]);
});

test("a difference in the header of a transaction's nested response is reported only in a strict comparison", () => {
  const want = { responses: [{ response_put: { header: "R+1" } }] };
  const got = { responses: [{ response_put: { header: "R+2" } }] };

  assert.equal(compareResponse(want, got).length, 0);
  assert.equal(compareResponse(want, got, { isStrict: true }).length, 1);
});

test("the comparison ignores how watch events are batched, but reports a revision that is split without the fragment flag", () => {
  const header = { cluster_id: "1", member_id: "2", revision: "9", raft_term: "1" };
  const batch = (...revisions: string[]) => ({
    header,
    fragment: false,
    events: revisions.map((revision) => ({ kv: { mod_revision: revision } })),
  });
  const summary = (...batches: ReturnType<typeof batch>[]) => summarizeEvents(batches, new Variables(header, []));
  const want = summary(batch("3", "3", "4"));

  assert.deepEqual(compareResponse(want, summary(batch("3", "3"), batch("4"))), []);
  assert.deepEqual(compareResponse(want, summary({ ...batch("3"), fragment: true }, batch("3", "4"))), []);
  assert.match(compareResponse(want, summary(batch("3"), batch("3", "4"))).join(), /one revision split/);
  assert.match(JSON.stringify(summary(batch("4"), batch("3"))), /went backwards/);
  assert.match(JSON.stringify(summary(batch("10"))), /header.revision below/);
});
