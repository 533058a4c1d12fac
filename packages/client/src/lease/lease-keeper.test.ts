import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaseGrantResponse, LeaseKeepAliveResponse, services } from "@etcd-ts/proto";
import { EtcdClient } from "../index.ts";
import { FakeMembers } from "../testing/index.ts";

const { LeaseGrant, LeaseKeepAlive } = services.Lease;

test("a lease that is granted after a long outage stays alive", async () => {
  const members = new FakeMembers();
  const grant = LeaseGrantResponse.encode(LeaseGrantResponse.create({ id: 7n, ttl: 1 }));
  let passedMs = 0;
  let attemptCount = 0;
  let keptAlive = (): void => {};
  members.add("one", (server) => {
    server.unary(LeaseGrant.path, (call) => {
      if (++attemptCount === 3) return call.reply(grant);
      // Each failed attempt takes longer than the TTL of the lease.
      passedMs += 1_500;
      call.fail({ code: 14, message: "etcdserver: no leader" });
    });
    server.stream(LeaseKeepAlive.path, (call) => {
      call.onMessage(() => {
        call.send(LeaseKeepAliveResponse.encode(LeaseKeepAliveResponse.create({ id: 7n, ttl: 1 })));
        keptAlive();
      });
    });
  });
  const { clock, ...others } = members.ports;
  const laterClock: typeof clock = {
    nowMs: () => clock.nowMs() + passedMs,
    setTimer: (delayMs, run) => clock.setTimer(delayMs, run),
    endOfTurn: (run) => clock.endOfTurn(run),
    afterTurn: (run) => clock.afterTurn(run),
  };
  using client = new EtcdClient({ endpoints: "one", ports: { ...others, clock: laterClock } });
  const lease = await client.lease(1);
  await new Promise<void>((resolve) => {
    keptAlive = resolve;
    lease.signal.addEventListener("abort", () => resolve());
  });
  assert.equal(lease.isHeld, true);
});
