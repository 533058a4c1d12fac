import assert from "node:assert/strict";
import { test } from "node:test";
import { EtcdError } from "../rpc/index.ts";
import { Lease } from "./lease.ts";

/** Returns the signal of a lease whose TTL has passed since the signal was taken, before any timer has run. */
function overdueSignal(): AbortSignal {
  let isOverdue = false;
  const checkExpiry = (lease: Lease) => {
    if (isOverdue) lease.lose(new EtcdError({ grpc: 5, text: "expired" }));
  };
  const unused = () => assert.fail("unexpected call");
  const keeping = { checkExpiry, observe() {}, revoke: unused, end: unused, dispose: unused, forget: unused };

  const { signal } = new Lease({ id: 1n, ttlSeconds: 1 }, keeping);
  assert.equal(signal.aborted, false);
  isOverdue = true;
  return signal;
}

test("a lease's signal shows an expiry during a blocked event loop at once", () => {
  assert.equal(overdueSignal().aborted, true);
  assert.match(String(overdueSignal().reason), /expired/);
  assert.throws(() => overdueSignal().throwIfAborted(), /expired/);
});
