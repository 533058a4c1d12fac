/** Tests what becomes of a v2 write whose client closes its connection while the member catches up. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type HttpRequest, silentLogger } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { clientRouteRules } from "../http/index.ts";
import { AccessGate } from "./access-gate.ts";
import { AuthBarrier } from "./auth-barrier.ts";
import type { V2AuthGuard } from "./auth-guard.ts";

/** Returns whether a write reaches its handler after the member has taken `waitMs` to catch up. */
async function isServed(client: "waits" | "half-closes" | "disconnects", waitMs: number): Promise<boolean> {
  const clock = new FakeClock();
  const barrier = new AuthBarrier({
    clock,
    isAlone: () => false,
    hasRootUser: () => true,
    linearizableRead: (done) => void clock.setTimer(waitMs, () => done()),
  });
  const v3 = { isEnabled: false, revision: 0, isRoot: async () => false };
  const v2 = { isEnabled: false } as V2AuthGuard;
  const gate = new AccessGate({ clusterId: 1n, v3, v2, barrier, clock, log: silentLogger });

  let served = false;
  const handler = () => {
    served = true;
    return { status: 200, headers: {}, body: "" };
  };
  const request = {
    method: "PUT",
    path: "/v2/keys/a",
    signal: { aborted: client !== "waits" },
    connectionSignal: { aborted: client === "disconnects" },
  } as HttpRequest;

  const response = gate.protect(handler, { rules: clientRouteRules })(request);
  clock.advance(waitMs);
  assert.equal((await response).status, served ? 200 : 500);
  return served;
}

test("a write that has waited for an election is served only if its client's connection is still open", async () => {
  assert.equal(await isServed("waits", 1_500), true);
  assert.equal(await isServed("half-closes", 1_500), false);
  assert.equal(await isServed("disconnects", 1_500), false);
});

test("after a short wait, a client that has half-closed its connection is still served", async () => {
  assert.equal(await isServed("half-closes", 5), true);
  assert.equal(await isServed("disconnects", 5), false);
});
