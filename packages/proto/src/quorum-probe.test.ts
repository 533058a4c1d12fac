import assert from "node:assert/strict";
import { test } from "node:test";
import { RangeRequest, services } from "./generated/index.ts";
import { isQuorumProbe, quorumProbe } from "./quorum-probe.ts";

const { Range, DeleteRange } = services.KV;
const countOf = (key: string, more: Partial<RangeRequest> = {}) =>
  RangeRequest.encode(RangeRequest.create({ key: Buffer.from(key), countOnly: true, ...more }));

test("the probe is recognized, also within a namespace and in the form of 1.4.0", () => {
  for (const probe of [quorumProbe, countOf("t1/\0/health"), countOf("\0")])
    assert.ok(isQuorumProbe(Range.path, probe));
});

test("a request that reads a value, a range or another key is no probe", () => {
  const others = [
    countOf("\0/health", { countOnly: false }),
    countOf("\0", { rangeEnd: Uint8Array.of(0) }),
    countOf("a", { rangeEnd: Buffer.from("z\0/health") }),
    countOf("app/health"),
    countOf("app\0"),
    quorumProbe.subarray(1),
    undefined,
  ];
  for (const message of others) assert.ok(!isQuorumProbe(Range.path, message));
  assert.ok(!isQuorumProbe(DeleteRange.path, quorumProbe));
});
