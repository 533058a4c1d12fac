import assert from "node:assert/strict";
import { test } from "node:test";
import { FairScheduler } from "../../features/limits/index.ts";
import { type LongRead, LongReads } from "./long-reads.ts";

/**
 * Returns a LongReads whose event loop turns run only in `pass`, and the array `seen`, in which reads record their
 * steps.
 */
function fixture() {
  const turns: (() => void)[] = [];
  const reads = new LongReads((run) => void turns.push(run));
  const seen: string[] = [];
  const start = (read: LongRead) => reads.run(read, (error) => void seen.push(`failed: ${(error as Error).message}`));
  const pass = () => {
    while (turns.length > 0) turns.shift()!();
  };
  return { reads, seen, start, pass };
}

test("concurrent long reads take turns, one time slice each, in the order of their requests", () => {
  const { seen, start, pass } = fixture();
  function* read(name: string): LongRead {
    for (let slice = 1; slice <= 2; slice++) {
      yield;
      seen.push(`${name}${slice}`);
    }
  }
  start(read("a"));
  start(read("b"));
  pass();
  assert.deepEqual(seen, ["a1", "b1", "a2", "b2"]);
});

test("while writes arrive, a range read is throttled, and a snapshot still gets one slice per turn", () => {
  const slicesIn = (kind: "reading" | "snapshots") => {
    const turns: (() => void)[] = [];
    let nowMs = 0;
    const endOfTurn = (run: () => void) => void turns.push(run);
    // Timers never fire, so a throttled read stops at its first pause.
    const clock = { nowMs: () => nowMs, endOfTurn, setTimer: () => ({ cancel() {} }) };
    const reads = new LongReads({ scheduler: new FairScheduler({ clock, writeCount: () => nowMs }) });
    function* read(): LongRead {
      yield reads[kind];
      for (; ; yield) nowMs++;
    }
    reads.run(read(), assert.ifError);
    for (let turn = 0; turn < 1_000; turn++) turns.shift()?.();
    return nowMs;
  };
  assert.ok(slicesIn("reading") < 200);
  assert.equal(slicesIn("snapshots"), 1_000);
});

test("an aborted read releases its resources once, even from inside a slice, and then does nothing", () => {
  const { reads, seen, start, pass } = fixture();
  let end = () => {};
  function* read(): LongRead {
    try {
      yield reads.transactions;
      seen.push("works");
      end();
      seen.push("ends its slice");
      yield;
      seen.push("goes on");
    } finally {
      seen.push("gives back");
    }
  }
  end = start(read());
  pass();
  end();
  assert.deepEqual(seen, ["works", "ends its slice", "gives back"]);
  const others = Array.from({ length: 4 }, () => start(holdingPlace(reads)));
  assert.equal(reads.transactions.hasRoom, false);
  for (const stop of others) stop();
  assert.equal(reads.transactions.hasRoom, true);
});

function* holdingPlace(reads: LongReads): LongRead {
  yield reads.transactions;
  yield { onWritable() {} };
}

test("a read that is blocked by backpressure resumes on a drain event, and ignores drain events while it is not blocked", () => {
  const { seen, start, pass } = fixture();
  let tell = () => {};
  const answer = {
    onWritable(run: () => void) {
      tell = run;
    },
  };
  function* read(): LongRead {
    yield answer;
    seen.push("first");
    yield answer;
    seen.push("second");
  }
  start(read());
  pass();
  assert.deepEqual(seen, []);
  tell();
  tell();
  pass();
  assert.deepEqual(seen, ["first"]);
  tell();
  pass();
  assert.deepEqual(seen, ["first", "second"]);
});

test("a long read that throws reports the error to its callback, and frees its concurrency slot", () => {
  const { reads, seen, start, pass } = fixture();
  function* read(): LongRead {
    yield reads.transactions;
    throw new Error("compacted");
  }
  for (let i = 0; i < 5; i++) start(read());
  pass();
  assert.deepEqual(seen, Array(5).fill("failed: compacted"));
  assert.equal(reads.transactions.hasRoom, true);
});

test("a connection whose long reads hold every concurrency slot does not block a read from another connection", () => {
  const { reads, seen, pass } = fixture();
  function* read(name: string): LongRead {
    yield reads.transactions;
    seen.push(name);
    yield { onWritable() {} };
  }
  for (const address of [...Array(10).fill("noisy"), "quiet"])
    reads.run(read(address), assert.ifError, { peer: { address } });
  pass();
  assert.deepEqual(seen.sort(), ["noisy", "noisy", "noisy", "noisy", "quiet"]);
});
