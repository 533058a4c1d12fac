import assert from "node:assert/strict";
import { test } from "node:test";
import type { ReadonlyMember } from "../../state/membership/index.ts";
import { logMembershipChanges } from "./log-membership-changes.ts";

const member = (id: bigint, changes: Partial<ReadonlyMember> = {}): ReadonlyMember => {
  return { id, name: "", peerUrls: [`http://m${id}:2380`], clientUrls: [], isLearner: false, ...changes };
};

test("additions, removals, promotions and new peer URLs are logged in etcd's wording; a change of name is not", () => {
  const lines: string[] = [];
  const log = { info: (what: string, fields = {}) => void lines.push(`${what} ${Object.values(fields).join(" ")}`) };
  const before = [member(1n), member(2n), member(3n, { isLearner: true }), member(4n)];
  const now = [
    member(1n, { name: "m1" }),
    member(2n, { peerUrls: ["http://new:2380"] }),
    member(3n),
    member(10n, { isLearner: true }),
  ];
  logMembershipChanges({ log, clusterId: 255n, memberId: 1n }, { before, now });
  assert.deepEqual(lines, [
    "updated member ff 1 2 http://new:2380 false",
    "promote member ff 1 3",
    "added member ff 1 a http://m10:2380 true",
    "removed member ff 1 4 http://m4:2380 false",
  ]);
});
