import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { ForwardLedger } from "./forward-ledger.ts";

/** Generates sequences of forwarded proposals. There are few distinct proposals, so duplicates are frequent. */
const deliveries = fc.array(
  fc
    .record({ vote: fc.bigInt(1n, 4n), index: fc.nat(12), window: fc.nat(12) })
    .map(({ vote, index, window }) => ({ vote, index, rejectHint: Math.max(0, index - window), commit: index })),
  { maxLength: 100, size: "max" },
);

test("ForwardLedger accepts only the first copy of a forwarded proposal, and none that its sender has stopped waiting for", () => {
  fc.assert(
    fc.property(deliveries, (forwards) => {
      const ledger = new ForwardLedger(1);
      for (const [at, forward] of forwards.entries()) {
        const earlier = forwards.slice(0, at).filter(({ vote }) => vote === forward.vote);
        const isNew = earlier.every(({ index, rejectHint }) => index !== forward.index && rejectHint <= forward.index);

        assert.equal(ledger.isMissing(forward.vote, forward.index), isNew);
        assert.equal(ledger.accept(forward), isNew);
      }
    }),
  );
});

test("after evicting sessions, ForwardLedger still accepts no duplicate, and accepts a newer forwarded proposal", () => {
  fc.assert(
    fc.property(deliveries, (forwards) => {
      const ledger = new ForwardLedger(1, { sessionsMax: 2 });
      const accepted = forwards.filter((one) => ledger.accept(one)).map(({ vote, index }) => `${vote}/${index}`);

      assert.equal(new Set(accepted).size, accepted.length);
      assert.ok(ledger.accept({ vote: 1n, index: 13, rejectHint: 0, commit: 13 }));
    }),
  );
});

test("a full ForwardLedger evicts the session with the lowest commit index, and refuses forwards up to that index", () => {
  for (const commits of [
    [0, 5],
    [5, 0],
  ]) {
    const ledger = new ForwardLedger(1, { sessionsMax: 2 });
    for (const commit of [...commits, 9])
      assert.ok(ledger.accept({ vote: BigInt(commit), index: 0, rejectHint: 0, commit }));

    assert.deepEqual(
      [0n, 5n, 9n].map((session) => ledger.isMissing(session, 0)),
      [true, false, false],
    );
    assert.deepEqual(
      [0, 1].map((commit) => ledger.accept({ vote: 9n, index: 1, rejectHint: 0, commit })),
      [false, true],
    );
  }
});

test("a session keeps the highest commit index of its forwards, so that a late forward does not get it evicted", () => {
  const ledger = new ForwardLedger(1, { sessionsMax: 2 });
  ledger.accept({ vote: 1n, index: 1, rejectHint: 0, commit: 8 });
  ledger.accept({ vote: 1n, index: 0, rejectHint: 0, commit: 2 });
  for (const vote of [2n, 3n]) ledger.accept({ vote, index: 0, rejectHint: 0, commit: 5 });

  assert.deepEqual([ledger.isMissing(1n, 0), ledger.isMissing(2n, 0)], [false, true]);
});

test("a session has at most a million forwards behind a gap, and gets room when its sender gives some up", () => {
  const ledger = new ForwardLedger(1);
  const accept = (index: number, rejectHint = 0) => ledger.accept({ vote: 1n, index, rejectHint, commit: 0 });
  for (let index = 1; index < 1_000_000; index++) accept(index);

  assert.deepEqual([accept(2_000_000), accept(2_000_001)], [true, false]);
  assert.equal(accept(2_000_001, 1_500_000), true);
});
