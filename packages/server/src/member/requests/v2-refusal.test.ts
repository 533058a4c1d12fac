import assert from "node:assert/strict";
import { test } from "node:test";
import { Request } from "@etcd-ts/proto";
import { refusalOfV2 } from "./v2-refusal.ts";

const ours = { version: "3.7.1", isOurs: true };
const etcd = (version: string) => ({ version, isOurs: false });

/** Returns member 1's refusal of a request, if any, while members 2, 3, … run `releases`. */
function answer(releases: readonly (typeof ours | undefined)[], method = "PUT", path = "/1/a"): string | undefined {
  const members = [undefined, ...releases].map((_, at) => {
    const name = at === 2 ? "" : `m${at + 1}`;
    return { id: BigInt(at + 1), name, peerUrls: [], clientUrls: [], isLearner: false };
  });
  const network = { releaseOf: (id: bigint) => releases[Number(id) - 2] };
  const request = Request.create({ method, path });
  const failure = refusalOfV2(request, { memberId: 1n, membership: { members }, network, v2: { index: 5 } });
  if (failure === undefined) return undefined;
  assert.deepEqual([failure.code, failure.index], [107, 5]);
  return failure.cause.replace("v2 keys are read-only: ", "");
}

test("v2 writes are accepted if every member runs etcd-ts or a Go etcd release before 3.6", () => {
  for (const releases of [[], [ours, ours], [etcd("3.4.23"), etcd("3.5.21")], [ours, etcd("3.4.23")]])
    assert.equal(answer(releases), undefined);
});

test("v2 writes are refused while a member runs etcd 3.6 or later, and the error names it", () => {
  assert.equal(answer([etcd("3.7.1"), ours]), "m2 runs etcd 3.7.1, which has no v2 store");
  assert.equal(answer([etcd("3.5.21"), etcd("3.6.5")]), "3 runs etcd 3.6.5, which has no v2 store");
  for (const method of ["POST", "DELETE", "CAS"]) assert.match(answer([etcd("3.6.0")], method)!, /^m2 runs etcd 3.6.0/);
});

test("v2 reads and TTL expiry continue in a cluster with etcd 3.7", () => {
  for (const method of ["QGET", "SYNC"]) assert.equal(answer([etcd("3.7.1")], method), undefined);
});

test("a member whose release is unknown blocks v2 writes only if a Go etcd member could become leader and send it the v2 keys", () => {
  assert.equal(answer([ours, undefined]), undefined);
  assert.match(
    answer([etcd("3.5.21"), undefined])!,
    /^3 has been unreachable since this member started, .* or remove it$/,
  );
});

test("members can publish their attributes in a cluster with etcd 3.7", () => {
  assert.equal(answer([etcd("3.7.1")], "PUT", "/0/members/1/attributes"), undefined);
});
