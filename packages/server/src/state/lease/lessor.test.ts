import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { buckets, type HistogramOptions } from "../../ports/index.ts";
import { FakeClock, RecordedLog, RecordedMetrics, SeededRandom } from "../../ports/testing/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { chooseLeaseId, LeaseCorruptError, Lessor, type LessorOptions, minLeaseTtl } from "./index.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const texts = (keys: Uint8Array[] | undefined): string[] | undefined =>
  keys?.map((key) => new TextDecoder().decode(key));

function setUp(options: Partial<LessorOptions> = {}) {
  const parts = {
    backend: new MemoryBackend(),
    clock: new FakeClock(),
    log: new RecordedLog(),
    metrics: new RecordedMetrics(),
  };
  const open = (): Lessor => Lessor.open({ ...parts, options: { minTtl: 2, ...options } });
  return { ...parts, open, lessor: open() };
}

describe("grant()", () => {
  test("grant() raises a short TTL to the minimum, and rejects a TTL above the maximum", () => {
    const { lessor } = setUp();
    const ttls = [1, 0, -1, 2, 3, 9_000_000_000].map((ttl, i) => lessor.grant(BigInt(i + 1), ttl));
    assert.deepEqual(
      ttls.map((each) => each.outcome === "granted" && each.ttl),
      [2, 2, 2, 2, 3, 9_000_000_000],
    );
    assert.deepEqual(lessor.grant(7n, 9_000_000_001), { outcome: "leaseTtlTooLarge" });
    assert.equal(lessor.exists(7n), false);
  });

  test("grant() rejects an ID in use and ID 0, and accepts negative and extreme IDs", () => {
    const { lessor } = setUp();
    for (const id of [-7n, 2n ** 63n - 1n, -(2n ** 63n)]) assert.equal(lessor.grant(id, 60).outcome, "granted");
    assert.deepEqual(lessor.grant(-7n, 60), { outcome: "leaseExists" });
    assert.deepEqual(lessor.grant(0n, 60), { outcome: "leaseNotFound" });
  });

  test("the minimum TTL is one and a half election timeouts, rounded up", () => {
    assert.equal(minLeaseTtl({ electionTicks: 10, tickMs: 100 }), 2);
    assert.equal(minLeaseTtl({ electionTicks: 50, tickMs: 100 }), 8);
    assert.equal(minLeaseTtl({ electionTicks: 5, tickMs: 10 }), 1);
  });

  test("chooseLeaseId() returns an unused ID between 2^32 and 2^63", () => {
    const random = new SeededRandom(1);
    const seen = new Set<bigint>();
    for (let i = 0; i < 1000; i++) seen.add(chooseLeaseId(random, (id) => seen.has(id)));
    assert.equal(seen.size, 1000);
    for (const id of seen) assert.ok(id > 2n ** 32n && id < 2n ** 63n);
    const small = [5n, 2n ** 63n, 2n ** 40n, 2n ** 41n];
    const scripted = { below: () => 0, uint64: () => small.shift()! };
    assert.equal(
      chooseLeaseId(scripted, (id) => id === 2n ** 40n),
      2n ** 41n,
    );
  });
});

describe("keys of a lease", () => {
  test("a key is attached to the lease of its last put, and revoke() returns the remaining keys, sorted", () => {
    const { lessor } = setUp();
    lessor.grant(1n, 60);
    lessor.grant(2n, 60);
    for (const key of ["b", "a", "ab", "c", "d"]) assert.equal(lessor.attach(1n, bytes(key)), true);
    lessor.attach(2n, bytes("c"));
    lessor.detach(bytes("d"));
    lessor.detach(bytes("never attached"));
    assert.deepEqual(texts(lessor.keys(1n)), ["a", "ab", "b"]);
    assert.equal(lessor.leaseOf(bytes("c")), 2n);
    assert.equal(lessor.leaseOf(bytes("d")), undefined);
    assert.deepEqual(texts(lessor.revoke(1n)), ["a", "ab", "b"]);
    assert.equal(lessor.leaseOf(bytes("a")), undefined);
    assert.equal(lessor.revoke(1n), undefined);
    assert.equal(lessor.attach(1n, bytes("a")), false);
    assert.deepEqual(texts(lessor.timeToLive(2n, { keys: true })?.keys), ["c"]);
  });

  test("a lease's keys are sorted by unsigned byte value, including bytes above 127", () => {
    const { lessor } = setUp();
    lessor.grant(1n, 60);
    for (const byte of [200, 3, 128, 255, 127]) lessor.attach(1n, Uint8Array.of(byte));
    assert.deepEqual(
      lessor.keys(1n).map(([byte]) => byte),
      [3, 127, 128, 200, 255],
    );
  });

  test("a lease granted again under an old id has no keys", () => {
    const { lessor } = setUp();
    lessor.grant(1n, 60);
    lessor.attach(1n, bytes("a"));
    lessor.revoke(1n);
    lessor.grant(1n, 60);
    assert.deepEqual(lessor.keys(1n), []);
  });
});

describe("expiry", () => {
  test("only the leader expires leases, and promote() restarts each lease at its full TTL plus the given extension", () => {
    const { lessor, clock } = setUp();
    lessor.grant(1n, 10);
    clock.advance(60_000);
    assert.deepEqual(lessor.expired(clock.nowMs()), []);
    assert.deepEqual(lessor.keepAlive(1n), { outcome: "notLeader" });
    lessor.promote(1500);
    assert.equal(lessor.timeToLive(1n)?.ttl, 11);
    clock.advance(11_499);
    assert.deepEqual(lessor.expired(clock.nowMs()), []);
    clock.advance(1);
    assert.deepEqual(lessor.expired(clock.nowMs()), [1n]);
    lessor.demote();
    assert.deepEqual(lessor.expired(clock.nowMs()), []);
    assert.equal(lessor.timeToLive(1n)?.ttl, 10);
  });

  test("a renewed lease outlives its TTL, and the renewal returns the granted TTL", () => {
    const { lessor, clock, metrics } = setUp();
    lessor.promote(0);
    lessor.grant(1n, 2);
    for (let i = 0; i < 5; i++) {
      clock.advance(1900);
      assert.deepEqual(lessor.expired(clock.nowMs()), []);
      assert.deepEqual(lessor.keepAlive(1n), { outcome: "renewed", ttl: 2, withdrawCheckpoint: false });
    }
    clock.advance(2000);
    assert.deepEqual(lessor.expired(clock.nowMs()), [1n]);
    assert.equal(metrics.value("etcd_debugging_lease_renewed_total"), 5);
  });

  test("an expired lease is not renewed, neither before nor after its revocation is proposed", () => {
    const { lessor, clock } = setUp();
    lessor.promote(0);
    lessor.grant(1n, 2);
    clock.advance(2000);
    assert.deepEqual(lessor.keepAlive(1n), { outcome: "leaseNotFound" });
    assert.equal(lessor.timeToLive(1n), undefined);
    assert.deepEqual(lessor.expired(clock.nowMs()), [1n]);
    assert.deepEqual(lessor.keepAlive(1n), { outcome: "leaseNotFound" });
    lessor.revoke(1n);
    assert.deepEqual(lessor.keepAlive(1n), { outcome: "leaseNotFound" });
  });

  test("expired() returns a lease again if it is still not revoked after 3 s, and a new leader restarts the lease's TTL", () => {
    const { lessor, clock } = setUp();
    lessor.promote(0);
    lessor.grant(1n, 2);
    clock.advance(2000);
    assert.deepEqual(lessor.expired(clock.nowMs()), [1n]);
    clock.advance(2999);
    assert.deepEqual(lessor.expired(clock.nowMs()), []);
    clock.advance(1);
    assert.deepEqual(lessor.expired(clock.nowMs()), [1n]);
    lessor.promote(0);
    assert.equal(lessor.keepAlive(1n).outcome, "renewed");
  });

  test("expired() returns the leases that expired first, up to the limit", () => {
    const { lessor, clock } = setUp();
    lessor.promote(0);
    for (const ttl of [9, 3, 7, 5]) lessor.grant(BigInt(ttl), ttl);
    assert.deepEqual(lessor.leases(), [3n, 5n, 7n, 9n]);
    clock.advance(60_000);
    assert.deepEqual(lessor.expired(clock.nowMs(), 3), [3n, 5n, 7n]);
    assert.deepEqual(lessor.expired(clock.nowMs(), 3), [9n]);
  });

  test("the expired counter counts revocations of expired leases, not revocations by clients", () => {
    const { lessor, clock, metrics } = setUp();
    lessor.promote(0);
    lessor.grant(1n, 2);
    lessor.grant(2n, 60);
    clock.advance(2000);
    for (const id of lessor.expired(clock.nowMs())) lessor.revoke(id);
    lessor.revoke(2n);
    assert.equal(metrics.value("etcd_debugging_server_lease_expired_total"), 1);
    assert.equal(metrics.value("etcd_debugging_lease_revoked_total"), 2);
    assert.equal(metrics.value("etcd_debugging_lease_granted_total"), 2);
  });

  test("after a leader change, at most expiriesPerSecond leases expire per second, and no lease expires early", () => {
    const { lessor, clock } = setUp({ expiriesPerSecond: 10 });
    for (let i = 1; i <= 95; i++) lessor.grant(BigInt(i), i <= 90 ? 5 : 30);
    lessor.promote(0);
    assert.deepEqual(lessor.expired(4999), []);
    const perSecond: number[] = [];
    for (let second = 5; second < 40; second++) {
      clock.advance(second * 1000 + 999 - clock.nowMs());
      const ids = lessor.expired(clock.nowMs());
      for (const id of ids) lessor.revoke(id);
      perSecond.push(ids.length);
    }
    assert.deepEqual(perSecond.slice(0, 10), [10, 10, 10, 10, 10, 10, 10, 10, 10, 0]);
    assert.equal(perSecond[25], 5);
    assert.equal(lessor.size, 0);
  });
});

describe("restart and checkpoints", () => {
  test("a reopened store has the same leases with their full TTL", () => {
    const { lessor, open } = setUp();
    lessor.grant(1n, 60);
    lessor.grant(-5n, 90);
    lessor.grant(3n, 20);
    lessor.revoke(3n);
    const again = open();
    assert.deepEqual(again.leases().sort(), [-5n, 1n]);
    again.promote(0);
    assert.equal(again.timeToLive(-5n)?.ttl, 90);
    assert.equal(again.attach(1n, bytes("a")), true);
  });

  test("a long lease's remaining TTL is checkpointed, and the next leader continues from it", () => {
    const { lessor, clock, open } = setUp();
    lessor.promote(0);
    lessor.grant(1n, 1000);
    lessor.grant(2n, 300);
    clock.advance(299_999);
    assert.deepEqual(lessor.dueCheckpoints(clock.nowMs()), []);
    clock.advance(1);
    const due = lessor.dueCheckpoints(clock.nowMs());
    assert.deepEqual(due, [{ id: 1n, remainingTtl: 700 }]);
    for (const { id, remainingTtl } of due) lessor.checkpoint(id, remainingTtl);
    assert.deepEqual(lessor.dueCheckpoints(clock.nowMs()), []);
    assert.equal(lessor.timeToLive(1n)?.ttl, 700);
    const next = open();
    next.promote(0);
    assert.equal(next.timeToLive(1n)?.ttl, 700);
    assert.equal(next.timeToLive(1n)?.grantedTtl, 1000);
  });

  test("renewing a checkpointed lease requests that the checkpoint be cleared", () => {
    const { lessor, clock, open } = setUp();
    lessor.promote(0);
    lessor.grant(1n, 1000);
    lessor.checkpoint(1n, 400);
    assert.deepEqual(lessor.keepAlive(1n), { outcome: "renewed", ttl: 1000, withdrawCheckpoint: true });
    assert.deepEqual(lessor.dueCheckpoints(clock.nowMs()), [{ id: 1n, remainingTtl: 0 }]);
    lessor.checkpoint(1n, 0);
    assert.deepEqual(lessor.keepAlive(1n), { outcome: "renewed", ttl: 1000, withdrawCheckpoint: false });
    const next = open();
    next.promote(0);
    assert.equal(next.timeToLive(1n)?.ttl, 1000);
  });

  test("a checkpoint does not lengthen a lease beyond its granted TTL, and one for an unknown lease is ignored", () => {
    const { lessor } = setUp();
    lessor.grant(1n, 100);
    assert.equal(lessor.checkpoint(1n, 5000), true);
    assert.equal(lessor.timeToLive(1n)?.ttl, 100);
    assert.equal(lessor.checkpoint(2n, 50), false);
  });

  test("a checkpointIntervalMs of 0 turns lease checkpoints off", () => {
    const { lessor, clock } = setUp({ checkpointIntervalMs: 0 });
    lessor.promote(0);
    lessor.grant(1n, 1000);
    clock.advance(900_000);
    assert.deepEqual(lessor.dueCheckpoints(clock.nowMs()), []);
  });

  test("a lease record whose ID differs from its key makes startup fail", () => {
    const { backend, open } = setUp();
    backend.put(buckets.lease, Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 9), Uint8Array.of(8, 8, 16, 60));
    assert.throws(open, LeaseCorruptError);
  });
});

describe("withdrawal of checkpoints", () => {
  test("withdrawals() lists the checkpointed leases up to its limit, also after a restart", () => {
    const { lessor, open, log } = setUp();
    for (const id of [1n, 2n, 3n, 4n]) lessor.grant(id, 600);
    for (const id of [2n, 3n, 4n]) lessor.checkpoint(id, 100);

    assert.deepEqual(
      open().withdrawals(2),
      [2n, 3n].map((id) => ({ id, remainingTtl: 0 })),
    );
    assert.deepEqual(log.take().at(-1), ["info: restored leases", { "lease-count": 4 }]);
  });

  test("a renewal must withdraw a proposed checkpoint until a withdrawal that began after it has been applied", () => {
    const { lessor } = setUp();
    lessor.grant(1n, 600);
    lessor.promote(0);
    const mustWithdraw = () => {
      const renewal = lessor.keepAlive(1n);
      return renewal.outcome === "renewed" && renewal.withdrawCheckpoint;
    };
    lessor.noteProposed({ id: 1n, remainingTtl: 0 });
    assert.equal(mustWithdraw(), false);

    lessor.noteProposed({ id: 1n, remainingTtl: 300 });
    const endEarlier = lessor.beginWithdrawal(1n);
    lessor.noteProposed({ id: 1n, remainingTtl: 200 });
    endEarlier();
    assert.equal(mustWithdraw(), true);

    lessor.beginWithdrawal(1n)();
    assert.equal(mustWithdraw(), false);
  });

  test("a lease is short only if it exists, has no checkpoint and will get none", () => {
    const { lessor } = setUp();
    lessor.promote(0);
    for (const [id, ttl] of [
      [1n, 60],
      [2n, 60],
      [3n, 600],
    ] as const)
      lessor.grant(id, ttl);
    lessor.checkpoint(2n, 30);

    assert.deepEqual(
      [1n, 2n, 3n, 4n].map((id) => lessor.isShort(id)),
      [true, false, false, false],
    );
  });
});

test("reload() replaces the leases and their keys with those of the store, and ends the leadership", () => {
  const { lessor, open } = setUp();
  lessor.grant(1n, 60);
  lessor.attach(1n, bytes("a"));
  lessor.promote(0);
  assert.deepEqual([...lessor.attached()], [["a", 1n]]);

  const other = open();
  other.revoke(1n);
  other.grant(2n, 60);
  lessor.reload();
  assert.deepEqual([lessor.leases(), [...lessor.attached()], lessor.keepAlive(2n).outcome], [[2n], [], "notLeader"]);
});

test("timeToLive() returns the keys only on request, and nothing for an unknown lease", () => {
  const { lessor } = setUp();
  lessor.grant(1n, 60);
  lessor.attach(1n, bytes("a"));

  assert.deepEqual([lessor.timeToLive(1n), lessor.timeToLive(2n)], [{ ttl: 60, grantedTtl: 60, keys: [] }, undefined]);
});

test("a lease ID beyond 64 signed bits is a programming error", () => {
  assert.throws(() => setUp().lessor.grant(2n ** 63n, 60), /a lease id is a signed 64-bit integer/);
});

test("a new leader postpones only the expiries that exceed the rate, whatever the order of the grants", () => {
  const { lessor } = setUp({ expiriesPerSecond: 1 });
  for (const [at, ttl] of [100, 100, 9, 9, 10].entries()) lessor.grant(BigInt(at + 1), ttl);
  lessor.promote(0);

  assert.deepEqual(
    [1n, 2n, 3n, 4n, 5n].map((id) => lessor.timeToLive(id)?.ttl),
    [100, 101, 9, 10, 11],
  );
});

test("the lease metrics have etcd's names and descriptions", (t) => {
  const { metrics, open } = setUp();
  const declarations = [t.mock.method(metrics, "counter"), t.mock.method(metrics, "histogram")];
  open();

  const declared = declarations.flatMap(({ mock }) => mock.calls.map(({ arguments: [options] }) => options));
  assert.deepEqual(
    declared.map(({ name, help }) => `${name}: ${help}`),
    [
      "etcd_debugging_lease_granted_total: The total number of granted leases.",
      "etcd_debugging_lease_revoked_total: The total number of revoked leases.",
      "etcd_debugging_lease_renewed_total: The number of renewed leases seen by the leader.",
      "etcd_debugging_server_lease_expired_total: The total number of expired leases.",
      "etcd_debugging_lease_ttl_total: Bucketed histogram of lease TTLs.",
    ],
  );
});

test("a lease that is being revoked is not renewed, but counts as expired only under the leader that found it so", () => {
  const { lessor, metrics } = setUp();
  lessor.promote(0);
  lessor.grant(1n, 2);
  assert.deepEqual([lessor.expired(2000), lessor.keepAlive(1n).outcome], [[1n], "leaseNotFound"]);

  lessor.demote();
  lessor.revoke(1n);
  assert.equal(metrics.value("etcd_debugging_server_lease_expired_total"), 0);
});

test("a follower has no checkpoints due, and gives a lease no countdown", () => {
  const { lessor } = setUp();
  lessor.grant(1n, 600);
  assert.deepEqual([lessor.dueCheckpoints(400_000), lessor.isShort(1n)], [[], true]);
});

test("a checkpoint ends with a TTL of zero or less, with its lease, and with a snapshot that lacks it", () => {
  const { lessor, open } = setUp();
  for (const id of [1n, 2n, 3n, 4n]) {
    lessor.grant(id, 600);
    lessor.checkpoint(id, 100);
  }
  lessor.checkpoint(1n, -5);
  lessor.revoke(2n);
  const checkpointed = () => lessor.withdrawals(9).map(({ id }) => id);
  assert.deepEqual([checkpointed(), lessor.isShort(1n)], [[3n, 4n], true]);

  open().checkpoint(3n, 0);
  lessor.reload();
  assert.deepEqual(checkpointed(), [4n]);
});

test("held() returns the keys of a lease with their bounds", () => {
  const { lessor } = setUp();
  lessor.grant(1n, 60);
  for (const key of ["b", "a"]) lessor.attach(1n, bytes(key));
  assert.deepEqual(lessor.held(1n), { keys: new Set(["a", "b"]), first: "a", last: "b" });
});

test("the histogram of TTLs has etcd's buckets, from one second to three months", (t) => {
  const { metrics, open } = setUp();
  const histogram = t.mock.method(metrics, "histogram");
  open();

  const { buckets: bounds } = histogram.mock.calls[0]!.arguments[0] as HistogramOptions;
  assert.deepEqual([bounds[0], bounds[1], bounds.at(-1)], [1, 2, 2 ** 23]);
});

test("a chosen lease ID is above 2^32, and has no sign bit", () => {
  const draws = [2n ** 32n, 2n ** 63n + 2n ** 32n + 1n];
  assert.equal(
    chooseLeaseId({ below: () => 0, uint64: () => draws.shift()! }, () => false),
    2n ** 32n + 1n,
  );
});
