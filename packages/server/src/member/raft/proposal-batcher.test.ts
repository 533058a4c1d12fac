import assert from "node:assert/strict";
import { test } from "node:test";
import { type BasicStatus, type Message, MessageType, newMessage, type StepResult } from "@etcd-ts/raft";
import { FakeClock } from "../../ports/testing/index.ts";
import { emptyEntry } from "../testing/log-entries.ts";
import { joinedBytesMax, ProposalBatcher } from "./proposal-batcher.ts";

/**
 * Returns the batcher of a busy leader. `stepped` has the entry sizes of each message that the Raft core has accepted.
 */
function fixture() {
  const clock = new FakeClock();
  clock.seemsBusy = true;
  const raft = { commit: 10, leader: 1n, transferee: 0n };
  const stepped: number[][] = [];
  const step = ({ entries }: Message): StepResult => {
    if (raft.leader === 0n || raft.transferee !== 0n) return "dropped";
    stepped.push(entries.map(({ data }) => data.length));
    return "ok";
  };
  const node = { step, basicStatus: () => raft as BasicStatus };
  const batcher: ProposalBatcher = new ProposalBatcher({ clock, node, onDue: () => batcher.release() });

  const forward = (...sizes: number[]) => {
    const entries = sizes.map((size) => ({ ...emptyEntry, data: new Uint8Array(size) }));
    batcher.forwarded({ ...newMessage(MessageType.prop, 1n), entries });
  };
  /** Releases the batch, and returns the number of messages that were accepted so far. */
  const release = () => {
    batcher.release();
    return stepped.length;
  };
  return { batcher, clock, raft, stepped, forward, release };
}

test("forwarded proposals are merged in order up to a size limit, but never across batches", () => {
  const { stepped, forward, release } = fixture();
  forward(1, 2);
  forward(joinedBytesMax - 3);
  forward(4);
  forward(5);
  release();
  forward(6);
  release();

  assert.deepEqual(stepped, [[1, 2, joinedBytesMax - 3], [4, 5], [6]]);
});

test("a busy leader holds the next batch until the highest index that it has sent is committed", () => {
  const { batcher, clock, raft, forward, release } = fixture();
  batcher.sent(12);
  batcher.sent(11);
  assert.deepEqual([release(), clock.pendingTimers], [0, 0]);

  forward(1);
  raft.commit = 11;
  assert.deepEqual([release(), release(), clock.pendingTimers], [0, 0, 1]);
  raft.commit = 12;
  assert.deepEqual([release(), clock.pendingTimers], [1, 0]);
});

test("a batch is held for at most five milliseconds, each time", () => {
  const { batcher, clock, stepped, forward, release } = fixture();
  for (const before of [0, 1]) {
    batcher.sent(12);
    forward(1);
    release();
    clock.advance(4);
    assert.equal(stepped.length, before);
    clock.advance(1);
    assert.equal(stepped.length, before + 1);
  }
});

test("an idle leader holds nothing, and committed entries for a lagging follower are no batch", () => {
  const { batcher, clock, forward, release } = fixture();
  batcher.sent(10);
  clock.seemsBusy = false;
  batcher.sent(12);
  forward(1);

  assert.equal(release(), 1);
});

test("a batch waits for the writers that have returned to every recent batch, and starts when the last one is back", () => {
  const { batcher, raft, stepped, forward, release } = fixture();
  for (let batch = 1; batch <= 4; batch++) {
    forward(1, 1, 1, 1, 1);
    assert.equal(release(), batch);
    batcher.sent(raft.commit + 1);
    raft.commit++;
    release();
  }

  forward(1);
  batcher.countForwarded(2);
  batcher.countOwn();
  assert.equal(release(), 4);
  batcher.countOwn();
  assert.equal(stepped.length, 5);
});

test("proposals that are dropped during an election or a transfer are submitted once when it is over", () => {
  for (const obstacle of [{ leader: 0n }, { transferee: 2n }]) {
    const { clock, raft, stepped, forward, release } = fixture();
    clock.advance(9000);
    Object.assign(raft, obstacle);
    forward(1);
    release();
    clock.advance(2000);
    release();

    Object.assign(raft, { leader: 2n, transferee: 0n });
    assert.deepEqual([release(), release(), stepped], [1, 1, [[1]]]);
  }
});

test("parked proposals are given up two seconds after the first of them, and beyond 32 MiB", () => {
  const { clock, raft, stepped, forward, release } = fixture();
  const park = (size: number, thenMs: number) => {
    forward(size);
    release();
    clock.advance(thenMs);
  };
  raft.leader = 0n;
  park(1, 2000);
  park(2, 1);
  release();

  park(32 * 2 ** 20, 0);
  park(3, 0);
  raft.leader = 2n;
  release();
  assert.deepEqual(stepped, [[32 * 2 ** 20]]);
});

test("a writer starts no batch by itself unless it is the last one that was missing", () => {
  const { batcher, stepped, forward } = fixture();
  forward(1);
  batcher.countOwn();
  assert.deepEqual(stepped, []);
});
