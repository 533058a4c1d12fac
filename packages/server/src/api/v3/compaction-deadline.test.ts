import assert from "node:assert/strict";
import { test } from "node:test";
import { RangeRequest, RequestOp, services, TxnRequest } from "@etcd-ts/proto";
import { Metadata } from "@etcd-ts/wire";
import { text } from "../../member/testing/index.ts";
import type { Caller } from "./caller.ts";
import { compactionWaitMs } from "./compaction-deadline.ts";
import { ApiMember } from "./testing/api-member.ts";

const { KV } = services;
const all = RangeRequest.create({ key: text("a"), rangeEnd: text("b") });

/** A client that never reads a response that is sent in pieces. */
const stalled: Caller = {
  metadata: Metadata.empty,
  peer: { address: "slow", tls: undefined },
  signal: new AbortController().signal,
  receivePieces: () => ({ write: () => false, onWritable() {} }),
};

async function fixture() {
  const api = await ApiMember.start();
  for (let i = 0; i < 24; i++) await api.ask(KV.Put, { key: text(`a${i}`), value: new Uint8Array(256 * 1024) });

  /** Compacts past the open reads, and returns the time that it took. */
  const compact = async () => {
    await api.host.pass(200);
    const { header } = await api.ask(KV.Put, { key: text("a9") });
    const startedMs = api.host.clock.nowMs();
    const compacting = api.calls.call(KV.Compact, { revision: header!.revision, physical: true }, stalled);
    await api.host.pass(compactionWaitMs.stream - 100);
    await api.settled(compacting);
    return api.host.clock.nowMs() - startedMs;
  };
  return { api, compact };
}

test("a physical compaction ends a RangeStream that delays it, with the error 'compacted'", async () => {
  const { api, compact } = await fixture();
  const stream = api.calls.open(KV.RangeStream, stalled);
  stream.send(all);

  const tookMs = await compact();
  assert.ok(tookMs >= compactionWaitMs.stream && tookMs < compactionWaitMs.stream + 1_000, `${tookMs} ms`);
  const readToEnd = async () => {
    for await (const { rangeResponse } of stream) assert.equal(rangeResponse?.header, undefined);
  };
  await assert.rejects(api.settled(readToEnd()), { code: "compacted" });
});

test("a physical compaction aborts a transaction's response that delays it", async () => {
  const { api, compact } = await fixture();
  const txn = TxnRequest.create({ success: [RequestOp.create({ requestRange: all })] });
  const aborted = assert.rejects(api.calls.call(KV.Txn, txn, stalled), /could not be completed/);

  const tookMs = await compact();
  assert.ok(tookMs >= compactionWaitMs.unary && tookMs < compactionWaitMs.unary + 1_000, `${tookMs} ms`);
  await aborted;
});
