/** Tests that only the errors of an unavailable member count as outages. */
import assert from "node:assert/strict";
import { it } from "node:test";
import { status } from "@grpc/grpc-js";
import { isOutage } from "./outage.ts";

for (const [name, details, expected] of [
  ["UNAVAILABLE", "etcdserver: no leader", true],
  ["UNKNOWN", "raft proposal dropped", true],
  ["FAILED_PRECONDITION", "etcdserver: not leader", true],
  ["INTERNAL", "Received RST_STREAM with code 2 triggered by internal client error: read ECONNRESET", true],
  ["INTERNAL", "Received RST_STREAM with code 1", false],
  ["INTERNAL", "Received RST_STREAM with code 2 triggered by internal client error: Protocol error", false],
  ["UNKNOWN", "Cannot read properties of undefined (reading 'stopped')", false],
  ["UNKNOWN", "auth: invalid auth token", false],
] as const) {
  it(`${name} "${details}" is ${expected ? "an" : "not an"} outage`, () => {
    assert.equal(isOutage({ code: status[name], details }), expected);
  });
}
