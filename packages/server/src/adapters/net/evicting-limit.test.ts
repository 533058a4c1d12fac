import assert from "node:assert/strict";
import { Socket } from "node:net";
import { test } from "node:test";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { connectionShares } from "./connection-limit.ts";
import { type ConnectionUse, EvictingLimit } from "./evicting-limit.ts";

/**
 * Fills an EvictingLimit with one connection per item of `uses`, oldest first, and adds one more. Returns the indexes
 * of the connections that were closed.
 */
function closedBy(uses: readonly ConnectionUse[]): number[] {
  const clock = new FakeClock();
  const limit = new EvictingLimit({ connectionsMax: uses.length, side: "peer", clock, log: silentLogger });
  const sockets = [...uses, "idle" as const].map((use) => {
    const socket = new Socket();
    if (limit.admit(socket)) limit.mark(socket, use);
    return socket;
  });
  return sockets.flatMap(({ destroyed }, at) => (destroyed ? [at] : []));
}

test("a new connection evicts the oldest idle one, else the oldest active one, and never a pinned one", () => {
  assert.deepEqual(closedBy(["pinned", "active", "idle", "idle"]), [2]);
  assert.deepEqual(closedBy(["pinned", "active", "active"]), [1]);
  assert.deepEqual(closedBy(["pinned", "pinned"]), [2]);
});

test("if nearly all connections are active, a new one evicts the oldest active connection instead of the only idle one", () => {
  assert.deepEqual(closedBy(["active", "active", "active", "active", "active", "idle"]), [0]);
});

test("connectionShares() leaves at least 150 descriptors for files, or a third of the descriptor limit if that is less", () => {
  for (const descriptors of [128, 200, 256, 300, 512, 1024, 4096, 65_536, 1_048_576]) {
    const { clients, peers, metrics } = connectionShares(descriptors);
    assert.ok(descriptors - clients - peers - metrics >= Math.min(150, descriptors / 3), `with ${descriptors}`);
  }
});
