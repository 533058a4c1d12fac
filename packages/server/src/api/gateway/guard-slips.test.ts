import assert from "node:assert/strict";
import { test } from "node:test";
import { services } from "@etcd-ts/proto";
import { type GatewayDialect, gatewayOf37, guardedGateway } from "./gateway-dialect.ts";

const read = (dialect: GatewayDialect, body: object) => [
  ...dialect.readRequests(services.KV.Txn, JSON.stringify(body), "utf8"),
];
const comparing = (fields: object) => ({ compare: [{ key: "k", ...fields }] });
const putting = (fields: object) => ({ success: [{ request_put: { key: "k", ...fields } }] });

const refused: [body: object, advice: RegExp][] = [
  [{ compares: [{ key: "k" }] }, /"compares" would be ignored: write "compare"/],
  [{ success: [{ request_txn: { Compare: [{ key: "k" }] } }] }, /success.request_txn: .* write "compare"/],
  [comparing({ result: "NOTEQUAL" }), /write one of EQUAL, .*NOT_EQUAL/],
  [comparing({ target: "value", value: "v" }), /target "value" is unknown/],
  [comparing({ operator: "NOT_EQUAL" }), /write "result"/],
  [comparing({ target: "MOD", version: "9" }), /write "mod_revision"/],
  [comparing({ value: "v" }), /operand "value" would be ignored: write "target":"VALUE"/],
  [comparing({ target: "MOD", ModRevision: 9 }), /write "mod_revision"/],
  [putting({ leaseID: "7" }), /write "lease"/],
  [{ comapre: [{ key: "k" }] }, /write "compare"/],
  [{ compar: [{ key: "k" }] }, /write "compare"/],
  [{ sucess: [{}] }, /write "success"/],
  [comparing({ target: "MOD", mod_rev: 9 }), /write "mod_revision"/],
  [comparing({ result: "NEQUAL" }), /result "NEQUAL" is unknown/],
  [comparing({ result: 7 }), /result 7 is unknown/],
  [comparing({ target: 9 }), /target 9 is unknown/],
  [putting({ leas: "7" }), /write "lease"/],
  [putting({ ttl: 5 }), /write "lease", with an ID from/],
  [putting({ compare: [{ key: "k" }] }), /of a transaction/],
  [putting({ prevValue: "v" }), /of a transaction/],
  [putting({ prevExist: false }), /of a transaction/],
  [{ success: [{ request_delete_range: { key: "k", compare: [{ key: "k" }] } }] }, /of a transaction/],
];
for (const [body, advice] of refused) {
  test(`${JSON.stringify(body)} is refused, unless etcd is emulated exactly`, () => {
    assert.throws(() => read(guardedGateway, body), advice);
    assert.equal(read(gatewayOf37, body).length, 1);
  });
}

for (const body of [
  comparing({ operator: "EQUAL", target: "VALUE", value: "0" }),
  comparing({ result: "==", target: "version", version: 3 }),
  comparing({ target: "CREATE", version: 0 }),
  comparing({ target: 2, modRevision: "9", note: "x" }),
  putting({ leaseID: "7", lease: "7" }),
  putting({ leaseID: 0, TTL: 0 }),
  putting({ lease: "7", ttl: 5 }),
  putting({ prevKV: true, prev: true, release: "1", leaseOwner: "me", compare: [] }),
  { comment: "x", compact: true, failureMessage: "x" },
  { compares: [] },
]) {
  test(`${JSON.stringify(body)} is read as by etcd`, () => {
    assert.deepEqual(read(guardedGateway, body), read(gatewayOf37, body));
  });
}

test("a lease grant with a misspelled TTL is refused", () => {
  const grant = (body: string) => [...guardedGateway.readRequests(services.Lease.LeaseGrant, body, "utf8")];
  assert.throws(() => grant('{"ttl":60}'), /write "TTL"/);
  assert.equal(grant('{"TTL":60,"ttl":60}').length, 1);
});
