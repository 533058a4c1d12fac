import assert from "node:assert/strict";
import { test } from "node:test";
import { Request } from "@etcd-ts/proto";
import { Membership } from "../../state/membership/index.ts";
import { V2Store } from "../../state/v2/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { membersIn, takeMembers } from "./members-in-tree.ts";

function treeOf(values: Readonly<Record<string, string>>): V2Store {
  const tree = V2Store.open({ backend: new MemoryBackend() });
  for (const [path, val] of Object.entries(values))
    tree.apply(Request.create({ method: "PUT", path: `/0/${path}`, val }));
  return tree;
}

function membershipOf(values: Readonly<Record<string, string>>): Membership {
  const membership = new Membership({ backend: new MemoryBackend() });
  takeMembers(treeOf(values), membership);
  return membership;
}

test("the members, the removed members and the cluster version of a v2 tree are copied into a membership", () => {
  const membership = membershipOf({
    "members/a/raftAttributes": '{"peerURLs":["http://a:2380"]}',
    "members/a/attributes": '{"name":"first","clientURLs":["http://a:2379"]}',
    "members/b/raftAttributes": '{"peerURLs":["http://b:2380"],"isLearner":true}',
    "removed_members/c": "",
    version: "3.4.0",
  });

  assert.deepEqual(membership.members, [
    { id: 0xan, name: "first", peerUrls: ["http://a:2380"], clientUrls: ["http://a:2379"], isLearner: false },
    { id: 0xbn, name: "", peerUrls: ["http://b:2380"], clientUrls: [], isLearner: true },
  ]);
  assert.deepEqual([membership.isRemoved(0xcn), membership.clusterVersion], [true, "3.4.0"]);
});

test("a removed member whose late attributes etcd-ts 1.5 has recorded is not a member", () => {
  const tree = treeOf({ "members/c/attributes": '{"name":"gone"}', "removed_members/c": "" });
  assert.deepEqual(membersIn(tree), { members: [], removed: [0xcn] });
});

test("a tree without members gives an empty membership without a version", () => {
  const { members, clusterVersion } = membershipOf({});
  assert.deepEqual([members, clusterVersion], [[], undefined]);
});

test("names that are no IDs and URLs that are no strings are skipped, but invalid JSON is an error", () => {
  const { members } = membersIn(
    treeOf({ "members/other/attributes": "{}", "members/a/raftAttributes": '{"peerURLs":[1,"url"]}' }),
  );
  assert.deepEqual(
    members.map(({ peerUrls }) => peerUrls),
    [["url"]],
  );

  assert.throws(
    () => membersIn(treeOf({ "members/a/attributes": "{" })),
    /invalid JSON at \/0\/members\/a\/attributes/,
  );
});

test("the error for invalid JSON has the parser's error as its cause", () => {
  assert.throws(
    () => membersIn(treeOf({ "members/a/attributes": "{" })),
    ({ cause }: Error) => cause instanceof SyntaxError,
  );
});
