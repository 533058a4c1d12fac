import assert from "node:assert/strict";
import { test } from "node:test";
import type { StreamCall, UnaryCall } from "@etcd-ts/wire";
import type { Clock } from "../../../ports/index.ts";
import type { ThreadChannel } from "../protocol.ts";
import { ForwardedStream, ForwardedUnary } from "./forwarded-calls.ts";
import { ThreadReads } from "./thread-kvs.ts";

test("large responses are sent round robin, one time slice per event loop turn", () => {
  const written = [] as string[];
  const turns = [] as (() => void)[];
  let nowMs = 0;
  let confirmations = 0;
  const clock = { nowMs: () => nowMs, endOfTurn: (run: () => void) => void turns.push(run) } as Clock;
  const channel = { send: () => void confirmations++ } as unknown as ThreadChannel;
  const reads = new ThreadReads(channel, { clock, responseBytes: 2 ** 30 });
  for (const [id, name] of ["a", "b"].entries()) {
    const write = () => {
      nowMs++;
      return written.push(name) > 0;
    };
    const call = { replyInPieces: () => ({ write, onWritable() {} }) } as unknown as UnaryCall;
    const forwarded = new ForwardedUnary(reads, { id, call });
    forwarded.onRecord({ scope: "unary", kind: "beginPieces", id, sizeBytes: 3 });
    for (let i = 0; i < 3; i++) forwarded.onRecord({ scope: "unary", kind: "piece", id, payload: new Uint8Array(1) });
    forwarded.onConfirm();
  }
  assert.deepEqual([written, confirmations], [["a"], 0]);
  for (let count = 2; count <= 6; count++) {
    turns.shift()!();
    assert.equal(written.length, count);
  }
  while (turns.length > 0) turns.shift()!();
  assert.deepEqual([written.join(""), confirmations], ["aababb", 2]);
});

test("a small stream message is copied to a buffer of its own size, because a slow client may keep it queued", () => {
  const queued: Uint8Array[] = [];
  const send = (message: Uint8Array) => queued.push(message) > 0;
  const call = { send, sendFramed: send, onWritable() {} } as unknown as StreamCall;
  const forwarded = new ForwardedStream({} as ThreadChannel, { id: 1, call });

  const payload = new Uint8Array(new SharedArrayBuffer(4096), 32, 40);
  forwarded.onRecord({ scope: "stream", kind: "send", id: 1, payload });
  forwarded.onRecord({ scope: "stream", kind: "sendFramed", id: 1, payload, count: 1 });
  assert.deepEqual(
    queued.map(({ buffer }) => buffer.byteLength),
    [40, 40],
  );
});
