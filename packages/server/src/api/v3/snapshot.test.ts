import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { SnapshotResponse, services } from "@etcd-ts/proto";
import { GrpcCode, type GrpcStatus, type StreamCall } from "@etcd-ts/wire";
import { joined } from "../../lib/bytes.ts";
import { buckets, type LogFields, type Logger, silentLogger } from "../../ports/index.ts";
import { openSha256 } from "../../ports/testing/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { LongReads } from "./long-reads.ts";
import { snapshotHandler } from "./snapshot.ts";
import type { V3Router } from "./unary.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const request = new Uint8Array(0);

/**
 * A fake client that reads only when `take` is called. Its connection signals backpressure once two messages are
 * buffered.
 */
class SlowClient {
  readonly taken: SnapshotResponse[] = [];
  readonly waiting: Uint8Array[] = [];
  status: GrpcStatus | undefined;
  onWritable = () => {};
  onMessage: (message: Uint8Array) => void = () => {};
  onCancel = () => {};
  readonly call = {
    peer: { address: "client:1" },
    limitStalls() {},
    onHalfClose() {},
    onMessage: (run: (message: Uint8Array) => void) => {
      this.onMessage = run;
    },
    onCancel: (run: () => void) => {
      this.onCancel = run;
    },
    onWritable: (run: () => void) => {
      this.onWritable = run;
    },
    send: (message: Uint8Array) => this.waiting.push(message) < 2,
    sendWith: (sizeBytes: number, encode: (buffer: Uint8Array, offset: number) => void) => {
      const message = new Uint8Array(sizeBytes);
      encode(message, 0);
      return this.waiting.push(message) < 2;
    },
    end: (status: GrpcStatus = { code: GrpcCode.ok, message: "" }) => {
      this.status = status;
    },
  } as unknown as StreamCall;

  take(): void {
    this.taken.push(...this.waiting.splice(0).map((message) => SnapshotResponse.decode(message)));
    this.onWritable();
  }
}

/**
 * Registers the Snapshot handler on a fake member. `begin` starts a download, and `settle` runs pending work until none
 * is left.
 */
function fixture(clusterVersion: string, log: Logger = silentLogger) {
  const backend = new MemoryBackend();
  const turns: (() => void)[] = [];
  const views = { opened: 0, closed: 0 };
  const view = async () => {
    await backend.commit();
    views.opened++;
    return { ...backend.view(), close: () => void views.closed++ };
  };
  const reads = new LongReads((run) => void turns.push(run));
  const handlers: ((call: StreamCall) => void)[] = [];
  const gate = { stream: (_: string, handler: (call: StreamCall) => void) => void handlers.push(handler) };
  const member = { stateReader: { view }, membership: { clusterVersion }, snapshotPrefixes: [] };
  const router = { gate, log, callers: { isEnabled: false } } as unknown as V3Router;
  snapshotHandler(router, { member: member as never, reads, openSha256 })(router, services.Maintenance.Snapshot);
  const begin = () => {
    const client = new SlowClient();
    handlers[0]!(client.call);
    client.onMessage(request);
    return client;
  };
  const settle = async () => {
    for (let idle = 0; idle < 10; idle++) {
      await undefined;
      while (turns.length > 0) turns.shift()!();
    }
  };
  return { backend, begin, settle, views };
}

/** Makes a client read messages until its call has ended. */
async function takeAll(client: SlowClient, settle: () => Promise<void>): Promise<void> {
  for (await settle(); client.status === undefined || client.waiting.length > 0; await settle()) client.take();
}

test("a snapshot is a consistent view of the store, reports the remaining bytes, and ends with its digest", async () => {
  const { backend, begin, settle, views } = fixture("3.7.0");
  for (let i = 0; i < 2000; i++) backend.put(buckets.key, bytes(`key${i}`), new Uint8Array(100));
  const client = begin();
  await settle();
  for (let i = 0; i < 2000; i++) backend.put(buckets.key, bytes(`key${i}`), new Uint8Array(200));
  await backend.commit();
  await takeAll(client, settle);
  assert.equal(client.status!.code, GrpcCode.ok);
  const digest = client.taken.pop()!;
  const file = joined(client.taken.map(({ blob }) => blob));
  assert.deepEqual(digest.blob, new Uint8Array(createHash("sha256").update(file).digest()));
  let left = file.length;
  for (const { blob, remainingBytes, version } of [...client.taken, digest]) {
    if (blob !== digest.blob) left -= blob.length;
    assert.deepEqual({ remainingBytes, version }, { remainingBytes: left, version: "3.7.0" });
  }
  assert.equal(left, 0);
  assert.ok(file.length > 2000 * 100 && file.length < 2000 * 200);
  assert.deepEqual(views, { opened: 1, closed: 1 });
});

test("snapshot responses have no storage version if the cluster version is below 3.6", async () => {
  const { begin, settle } = fixture("3.5.0");
  const client = begin();
  await takeAll(client, settle);
  assert.deepEqual([...new Set(client.taken.map(({ version }) => version))], [""]);
});

test("a snapshot download pauses while its client does not read, and a 1 MB value arrives intact", async () => {
  const { backend, begin, settle } = fixture("3.7.0");
  const long = new Uint8Array(1_000_000).fill(7);
  backend.put(buckets.key, bytes("long"), long);
  for (let i = 0; i < 3000; i++) backend.put(buckets.key, bytes(`short${i}`), new Uint8Array(1000));
  const client = begin();
  await settle();
  assert.equal(client.waiting.length, 2);
  await takeAll(client, settle);
  const file = Buffer.concat(client.taken.map(({ blob }) => blob));
  assert.ok(file.includes(Buffer.from(long)));
});

test("a snapshot download that is cancelled at any point closes its backend view, and does not block later downloads", async () => {
  const { backend, begin, settle, views } = fixture("3.7.0");
  backend.put(buckets.key, bytes("long"), new Uint8Array(1_000_000));
  for (let messages = 0; messages < 12; messages++) {
    const client = begin();
    if (messages === 0) client.onCancel();
    await settle();
    for (let taken = 1; taken < messages; taken++) {
      client.take();
      await settle();
    }
    client.onCancel();
  }
  await settle();
  assert.ok(views.opened > 10);
  assert.equal(views.closed, views.opened);
  await takeAll(begin(), settle);
});

test("when the call of a stalled client is cancelled, its snapshot view is closed, and the unsent size is logged", async () => {
  const told: [string, LogFields | undefined][] = [];
  const log = { ...silentLogger, warn: (message: string, fields?: LogFields) => void told.push([message, fields]) };
  const { backend, begin, settle, views } = fixture("3.7.0", log);
  for (let i = 0; i < 3000; i++) backend.put(buckets.key, bytes(`short${i}`), new Uint8Array(1000));
  const client = begin();
  await settle();
  // The connection cancels the call of a client that has stalled for too long.
  client.onCancel();
  await settle();
  assert.equal(views.closed, 1);
  const [[message, fields] = [], ...more] = told;
  assert.deepEqual([message, more], ["client canceled the download of a database snapshot", []]);
  assert.ok(Number(fields?.["remaining-bytes"]) > 2_500_000);
  await takeAll(begin(), settle);
  assert.equal(told.length, 1, "one that is taken whole is no matter");
});
