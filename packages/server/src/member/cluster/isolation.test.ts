import assert from "node:assert/strict";
import { test } from "node:test";
import { Request, wrapInternalRequest } from "@etcd-ts/proto";
import { EntryType, MemoryStorage } from "@etcd-ts/raft";
import { silentLogger } from "../../ports/index.ts";
import { Isolation } from "./isolation.ts";

const v3 = (field: "put" | "authEnable" | "authUserDelete" | "authenticate" | "authRoleList") =>
  wrapInternalRequest({ headerId: 1n, field, raw: new Uint8Array(0) });
const v2 = (path: string) => Request.encode(Request.create({ id: 1n, method: "PUT", path }));

/** Returns the `Isolation` of a member whose log has two entries: an applied `auth enable`, and then `unapplied`. */
function isolationWith(unapplied: Uint8Array, clientUrls = ["http://m1:2379"]): Isolation {
  const raftLog = new MemoryStorage();
  raftLog.append(
    [v3("authEnable"), unapplied].map((data, at) => ({ term: 1, index: at + 1, type: EntryType.normal, data })),
  );
  const member = () => ({ id: 1n, name: "m1", peerUrls: [], clientUrls, isLearner: false });
  const membership = { member, clusterVersion: "3.7.0" };
  return new Isolation({ memberId: 1n, membership, raftLog, log: silentLogger, appliedIndex: () => 1 });
}

for (const [what, data, serves] of [
  ["a put", v3("put"), true],
  ["a login", v3("authenticate"), true],
  ["a listing of roles", v3("authRoleList"), true],
  ["a v2 write", v2("/1/key"), true],
  ["an auth enable", v3("authEnable"), false],
  ["the deletion of a user", v3("authUserDelete"), false],
  ["a change of v2 auth", v2("/2/enabled"), false],
] as const) {
  test(`an isolated member whose last, unapplied entry is ${what} ${serves ? "serves" : "does not serve"} clients`, () => {
    const isolation = isolationWith(data);
    assert.deepEqual([isolation.begin(), isolation.isActive], [serves, serves]);
  });
}

test("an isolated member that has never published client URLs does not serve clients", () => {
  assert.equal(isolationWith(v3("put"), []).begin(), false);
});
