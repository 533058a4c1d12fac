import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaseGrantRequest, PutRequest, RangeRequest, RequestOp, TxnRequest } from "@etcd-ts/proto";
import { BackendQuota, leaseGrantCostBytes, putCostBytes, txnCostBytes } from "./backend-quota.ts";
import type { QuotaUsage } from "./quota-usage.ts";

const put = (valueBytes: number) => PutRequest.create({ key: Uint8Array.of(1), value: new Uint8Array(valueBytes) });
const putOp = (valueBytes: number) => RequestOp.create({ requestPut: put(valueBytes) });

test("admits() is true if the used bytes plus the request's cost stay below the quota", () => {
  const usage = { bytes: 0 };
  const quota = new BackendQuota(1000, usage as QuotaUsage);
  assert.equal(quota.admits(999), true);
  assert.equal(quota.admits(1000), false);
  usage.bytes = 900;
  assert.equal(quota.admits(100), false);
  assert.equal(quota.admits(0), true, "what costs nothing is the way out");
});

test("admits() admits everything without a quota", () => {
  const quota = new BackendQuota(undefined, { bytes: Number.MAX_SAFE_INTEGER } as QuotaUsage);
  assert.equal(quota.admits(1), true);
});

test("txnCostBytes() is the cost of the more expensive branch, including nested transactions", () => {
  const nested = RequestOp.create({ requestTxn: TxnRequest.create({ failure: [putOp(500), putOp(10)] }) });
  const request = TxnRequest.create({ success: [putOp(100)], failure: [nested, putOp(1)] });
  assert.equal(txnCostBytes(request), putCostBytes(put(500)) + putCostBytes(put(10)) + putCostBytes(put(1)));
});

test("requests cost what they do in etcd, and one that costs nothing is admitted even beyond the quota", () => {
  const read = TxnRequest.create({ success: [RequestOp.create({ requestRange: RangeRequest.create({}) })] });
  const costs = [putCostBytes(put(10)), leaseGrantCostBytes(LeaseGrantRequest.create({})), txnCostBytes(read)];

  assert.deepEqual(costs, [256 + 11, 64, 0]);
  assert.equal(new BackendQuota(1000, { bytes: 2000 } as QuotaUsage).admits(0), true);
});
