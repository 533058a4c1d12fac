import assert from "node:assert/strict";
import { test } from "node:test";
import { type BasicStatus, type Message, newMessage } from "@etcd-ts/raft";
import { forwardTypes } from "../../ports/index.ts";
import { emptyEntry } from "../testing/log-entries.ts";
import { ForwardReceiver } from "./forward-receiver.ts";
import { joinedBytesMax } from "./proposal-batcher.ts";

const session = { from: 2n, vote: 77n, logTerm: 3 };

function forward(sequence: number, sizeBytes = 1, fields: Partial<Message> = {}): Message {
  const entries = [{ ...emptyEntry, data: new Uint8Array(sizeBytes) }];
  return { ...newMessage(forwardTypes.forward, 1n), ...session, index: sequence, entries, ...fields };
}

function query(...sequences: number[]): Message {
  return {
    ...newMessage(forwardTypes.query, 1n),
    ...session,
    entries: sequences.map((index) => ({ ...emptyEntry, index })),
  };
}

/**
 * Returns the receiver of the leader of term 3. `receive` processes one batch, and returns the entry sizes of each
 * proposal.
 */
function fixture() {
  const raft = { role: "leader", term: 3, transferee: 0n };
  const sent: Message[] = [];
  const counted: number[] = [];
  const due: (() => void)[] = [];
  const proposed: number[][] = [];
  const idCheck = { isReady: true, checked: [] as number[] };
  const receiver = new ForwardReceiver({
    node: {
      basicStatus: () => raft as BasicStatus,
      proposeBatch: (batch) => (proposed.push(batch.map(({ length }) => length)) > 0 ? "accepted" : "dropped"),
    },
    appender: {
      checkReady: () => idCheck.isReady,
      proposeBatch: (batch) => {
        idCheck.checked.push(...batch.map(({ length }) => length));
        return "accepted";
      },
    },
    batches: { add: (run) => void due.push(run), countForwarded: (count) => void counted.push(count) },
    send: (message) => void sent.push(message),
  });

  const receive = (...messages: Message[]) => {
    for (const message of messages) receiver.receive(message);
    assert.equal(due.length, 1);
    due.pop()!();
    return proposed.splice(0).filter(({ length }) => length > 0);
  };
  /** Lets the leader check names. Returns the sizes of the entries that it then checks, if a batch becomes due. */
  const resume = () => {
    idCheck.isReady = true;
    receiver.resume();
    if (due.length === 0) return undefined;

    due.pop()!();
    return idCheck.checked.splice(0);
  };
  return { raft, idCheck, sent, counted, receive, resume };
}

test("each forward is appended once per term, and only in the term that it names", () => {
  const { raft, receive } = fixture();
  assert.deepEqual(receive(forward(1, 1), forward(1, 2), forward(0, 3), forward(2, 4, { logTerm: 2 })), [[1, 3]]);
  assert.deepEqual(receive(forward(0), forward(1)), []);

  raft.term = 4;
  assert.deepEqual(receive(forward(2, 5), forward(0, 6, { logTerm: 4 })), [[6]]);
});

test("a forward that its sender has given up is not appended", () => {
  const { receive } = fixture();
  assert.deepEqual(receive(forward(3, 3, { rejectHint: 2 }), forward(1, 1), forward(2, 2), forward(3, 9)), [[3, 2]]);
});

test("forwards that reach a follower or a leader in transfer are dropped, and can be sent again", () => {
  for (const obstacle of [{ role: "follower" }, { transferee: 2n }]) {
    const { raft, receive } = fixture();
    Object.assign(raft, obstacle);
    assert.deepEqual(receive(forward(0)), []);

    Object.assign(raft, { role: "leader", transferee: 0n });
    assert.deepEqual(receive(forward(0)), [[1]]);
  }
});

test("forwards are merged up to a size limit", () => {
  const sizes = [joinedBytesMax - 1, 1, 2, 3];
  assert.deepEqual(fixture().receive(...sizes.map((size, at) => forward(at, size))), [
    sizes.slice(0, 2),
    sizes.slice(2),
  ]);
});

test("a query is answered only with the forwards that are missing, and does not count as a proposal", () => {
  const { sent, counted, receive } = fixture();
  receive(forward(1), query(1), query(0, 1, 2));

  assert.deepEqual(sent, [{ ...query(0, 2), type: forwardTypes.missing, from: 1n, to: 2n }]);
  assert.deepEqual(counted, [1]);
});

const forwardWithIds = (sequence: number, sizeBytes = 1) =>
  forward(sequence, sizeBytes, { type: forwardTypes.forwardWithIds });

test("a forward with IDs waits until the leader can check it, and later forwards wait behind it", () => {
  const { idCheck, receive, resume } = fixture();
  idCheck.isReady = false;
  assert.deepEqual([receive(forward(0, 1)), receive(forwardWithIds(1, 2)), receive(forward(2, 3))], [[[1]], [], []]);

  assert.deepEqual([resume(), resume(), receive(forward(3, 4))], [[2, 3], undefined, [[4]]]);
});

test("at most 1,024 forwards and 32 MiB wait until the leader can check names", () => {
  const heldOf = (sizes: number[]) => {
    const { idCheck, receive, resume } = fixture();
    idCheck.isReady = false;
    receive(...sizes.map((size, at) => forwardWithIds(at, size)));
    return resume()?.length;
  };

  assert.deepEqual([heldOf(Array<number>(1025).fill(1)), heldOf([32 * 2 ** 20 - 1, 1, 1])], [1024, 2]);
});
