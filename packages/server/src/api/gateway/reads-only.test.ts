import assert from "node:assert/strict";
import { test } from "node:test";
import { readsOnly } from "./reads-only.ts";

const get = { request_range: { key: "YQ==" } };
const put = { request_put: { key: "YQ==" } };
const cases: readonly (readonly [path: string, body: unknown, expected: boolean])[] = [
  ["/v3/kv/range", {}, true],
  ["/v3beta/kv/range", {}, true],
  ["/v3/kv/put", {}, false],
  ["/v3/kv/txn", { success: [get], failure: [get] }, true],
  ["/v3/kv/txn", { compare: [], success: [get], failure: [put] }, false],
  ["/v3/kv/txn", { success: [{ request_txn: { success: [put] } }] }, false],
  ["/v3/kv/txn", "no transaction", true],
  ["/v3/watch", {}, true],
  ["/v3/lease/grant", {}, false],
  ["/v3/lease/keepalive", {}, false],
  ["/v3/lease/leases", {}, true],
  ["/v3/maintenance/alarm", { action: "GET" }, true],
  ["/v3/maintenance/alarm", { action: "DEACTIVATE" }, false],
  ["/v3/maintenance/defragment", {}, false],
  ["/v3/auth/authenticate", {}, true],
  ["/v3/auth/user/add", {}, false],
  ["/v3/lock/lock", {}, false],
  ["/v2/keys/a", {}, false],
];

for (const [path, body, expected] of cases)
  test(`${path} with ${JSON.stringify(body)} ${expected ? "is classified as read-only" : "is classified as a write"}`, () =>
    assert.equal(readsOnly({ path, query: "", body: new TextEncoder().encode(JSON.stringify(body)) }), expected));
