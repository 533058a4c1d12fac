import assert from "node:assert/strict";
import { test } from "node:test";
import type { UnaryCall } from "@etcd-ts/wire";
import type { Clock } from "../../../ports/index.ts";
import type { Channel } from "../channel/channel.ts";
import { responseKinds } from "../protocol.ts";
import { ForwardedUnary } from "./forwarded-calls.ts";
import { ThreadReads } from "./thread-kvs.ts";

test("large responses take turns, and leave each turn of the thread to other calls", () => {
  const written = [] as string[];
  const turns = [] as (() => void)[];
  let nowMs = 0;
  let confirmations = 0;
  const clock = { nowMs: () => nowMs, endOfTurn: (run: () => void) => void turns.push(run) } as Clock;
  const channel = { send: () => void confirmations++ } as unknown as Channel;
  const reads = new ThreadReads(channel, { clock, responseBytes: 2 ** 30 });
  for (const [id, name] of ["a", "b"].entries()) {
    const write = () => {
      nowMs++;
      return written.push(name) > 0;
    };
    const call = { replyInPieces: () => ({ write, onWritable() {} }) } as unknown as UnaryCall;
    const forwarded = new ForwardedUnary(reads, id, call);
    const { beginPieces, piece, confirm } = responseKinds;
    for (const kind of [beginPieces, piece, piece, piece, confirm])
      forwarded.onRecord({ kind, id, payload: new Uint8Array(1), args: [3] });
  }
  assert.deepEqual([written, confirmations], [["a"], 0]);
  for (let count = 2; count <= 6; count++) {
    turns.shift()!();
    assert.equal(written.length, count);
  }
  while (turns.length > 0) turns.shift()!();
  assert.deepEqual([written.join(""), confirmations], ["aababb", 2]);
});
