import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock } from "../../ports/testing/index.ts";
import { Lifetime } from "../lifetime.ts";
import { ReadRounds } from "./read-rounds.ts";

function fixture(nonce: bigint) {
  const clock = new FakeClock();
  const asked: Uint8Array[] = [];
  const seen: string[] = [];
  const counted = { slow: 0, failed: 0 };
  const requestReadIndex = (context: Uint8Array) => void asked.push(context);
  const rounds = new ReadRounds(
    {
      clock,
      nonce,
      lifetime: new Lifetime(),
      replicatedLog: {
        requestReadIndex,
        atEndOfTurn: (run) => clock.endOfTurn(run),
      },
      counters: {
        slowReadIndexes: {
          inc: (by = 1) => {
            counted.slow += by;
          },
        },
        readIndexesFailed: {
          inc: (by = 1) => {
            counted.failed += by;
          },
        },
      },
    },
    { timeoutMs: 7_000, countMax: 10 },
  );
  const read = (name: string) => {
    rounds.add((error) => void seen.push(error === undefined ? name : `${name}: ${error.message}`));
    clock.runTurn();
  };
  return { clock, asked, seen, counted, rounds, read };
}

test("a read index for another member, or from before a restart, completes no read (etcd-io/etcd#20418, #21378)", () => {
  const before = fixture(1n);
  before.read("old");
  const now = fixture(2n);
  now.read("new");
  now.rounds.confirm([{ context: before.asked[0]!, index: 5 }]);
  now.rounds.confirm([{ context: new Uint8Array(3), index: 5 }]);
  now.rounds.release(100);
  assert.deepEqual(now.seen, []);
  now.rounds.confirm([{ context: now.asked[0]!, index: 5 }]);
  now.rounds.release(5);
  assert.deepEqual(now.seen, ["new"]);
});

test("an unconfirmed read is sent to a new leader at once, instead of failing", () => {
  const { rounds, seen, asked, counted, read } = fixture(1n);
  read("a");
  rounds.leaderChanged();
  assert.deepEqual([seen, asked.length, counted.failed], [[], 2, 1]);
  rounds.confirm([{ context: asked[1]!, index: 1 }]);
  rounds.leaderChanged();
  assert.deepEqual([asked.length, counted.failed], [2, 1], "a confirmed read only waits for its index");
  rounds.release(1);
  assert.deepEqual(seen, ["a"]);
});

test("an unconfirmed read index request is retried every half second, and fails after the request timeout", () => {
  const { clock, rounds, seen, asked, counted, read } = fixture(1n);
  read("a");
  read("b");
  for (let at = 0; at < 7_000; at += 100) {
    clock.advance(100);
    rounds.tick();
  }
  assert.deepEqual(seen, ["a: etcdserver: request timed out", "b: etcdserver: request timed out"]);
  assert.equal(counted.slow, 2);
  assert.equal(asked.length, 2 + 13);
});

test("an urgent read completes before its index is applied, but only once a quorum has confirmed it", () => {
  const { rounds, seen, asked, read } = fixture(1n);
  rounds.addUrgent(() => void seen.push("urgent"));
  read("usual");
  rounds.releaseUrgent();
  assert.equal(seen.length, 0);

  rounds.confirm([{ context: asked[0]!, index: 5 }]);
  rounds.releaseUrgent();
  assert.deepEqual(seen, ["urgent"]);
  rounds.release(5);
  assert.deepEqual(seen, ["urgent", "usual"]);
});

test("reads wait two milliseconds for an unconfirmed round, and time out counted from the first of them", () => {
  const { clock, rounds, seen, asked, read } = fixture(1n);
  const roundCounts = ["a", "b", "c"].map((name) => {
    clock.advance(1);
    read(name);
    return asked.length;
  });
  assert.deepEqual(roundCounts, [1, 1, 2]);

  const failedCounts = [6_997, 1, 1].map((ms) => {
    clock.advance(ms);
    rounds.tick();
    return seen.length;
  });
  assert.deepEqual(failedCounts, [0, 1, 3]);
});

test("a read is refused while the queue is full, and an idle member requests no read index", () => {
  const { clock, rounds, seen, asked, read } = fixture(1n);
  clock.advance(1_000);
  rounds.tick();
  assert.equal(asked.length, 0);

  for (let i = 0; i <= 10; i++) read(String(i));
  assert.deepEqual(seen, ["10: etcdserver: too many requests"]);
});

test("the reads of one turn schedule one round, and those held back start theirs with the confirmation", (t) => {
  const { clock, rounds, asked, read } = fixture(1n);
  const scheduled = t.mock.method(clock, "endOfTurn");
  rounds.add(() => {});
  read("a");
  assert.equal(scheduled.mock.callCount(), 1);

  read("b");
  assert.equal(asked.length, 1);
  rounds.confirm([{ context: asked[0]!, index: 1 }]);
  assert.equal(asked.length, 2);
});

test("a context that is only the beginning of this member's completes no read", () => {
  const { rounds, seen, asked, read } = fixture(1n);
  read("a");
  rounds.confirm([{ context: asked[0]!.slice(0, 8), index: 1 }]);
  rounds.release(1);

  assert.deepEqual(seen, []);
});
