import assert from "node:assert/strict";
import { test } from "node:test";
import { Event, grpcCodes, KeyValue, ResponseHeader, WatchResponse } from "@etcd-ts/proto";
import fc from "fast-check";
import { SharedEvents } from "./shared-events.ts";
import { type Credential, WatchBacklog } from "./watch-backlog.ts";

const mebibyte = 1024 * 1024;

function responseOf(revision: number, { key = 1, sizeBytes = mebibyte, fill = 0, watchId = 0 } = {}): WatchResponse {
  const value = new Uint8Array(sizeBytes).fill(fill);
  const events = [Event.create({ kv: KeyValue.create({ key: Uint8Array.of(key), value, modRevision: revision }) })];
  return WatchResponse.create({ header: ResponseHeader.create({ revision }), watchId, events });
}

/** Returns a backlog whose call has no room until `read`. */
function stalled(shared: SharedEvents, credential: Credential) {
  const received: WatchResponse[] = [];
  const endings: (number | undefined)[] = [];
  let room = 0;

  const send = (message: Uint8Array): boolean => {
    received.push(WatchResponse.decode(message));
    return --room > 0;
  };
  const sendWith = (sizeBytes: number, encode: (buffer: Uint8Array, offset: number) => void): boolean => {
    const buffer = new Uint8Array(5 + sizeBytes);
    encode(buffer, 5);
    return send(buffer.subarray(5));
  };
  const backlog = new WatchBacklog(
    { send, sendWith, end: (status) => endings.push(status?.code) },
    { shared, credential },
  );
  backlog.send(WatchResponse.create({ created: true }));
  received.length = 0;

  const read = (count = Number.POSITIVE_INFINITY): boolean => {
    room = count;
    return backlog.flush();
  };
  return { backlog, received, endings, read };
}

/** Sends each stream 1 MiB per revision until it is full, and returns how many revisions each has taken. */
function fill(credentials: Credential[], keyOf: (index: number) => number): number[] {
  const shared = new SharedEvents();
  const streams = credentials.map((credential) => ({ ...stalled(shared, credential), count: 0 }));

  for (let revision = 1; revision <= 70; revision++) {
    for (const [index, stream] of streams.entries()) {
      if (!stream.backlog.isFull) stream.backlog.send(responseOf(++stream.count, { key: keyOf(index) }));
    }
  }
  return streams.map(({ count }) => count);
}

test("streams hold one copy of an event, until the last has read it or gone", () => {
  const shared = new SharedEvents();
  const streams = [0, 1, 2].map(() => stalled(shared, "fixed"));
  for (const [watchId, { backlog }] of streams.entries()) backlog.send(responseOf(5, { watchId }));
  assert.equal(Math.round(shared.sizeBytes / mebibyte), 1);

  streams[0]!.read();
  streams[1]!.backlog.discard();
  assert.equal(Math.round(shared.sizeBytes / mebibyte), 1);
  streams[2]!.read();
  assert.equal(shared.sizeBytes, 0);
  assert.deepEqual(streams[2]!.received, [responseOf(5, { watchId: 2 })]);
});

test("events with the same key, revision and size are not shared if their values differ", () => {
  const shared = new SharedEvents();
  const streams = [0, 1].map(() => stalled(shared, "fixed"));
  for (const [fill, { backlog }] of streams.entries()) backlog.send(responseOf(5, { sizeBytes: 9, fill }));

  for (const [fill, { read, received }] of streams.entries()) {
    read();
    assert.deepEqual(received, [responseOf(5, { sizeBytes: 9, fill })]);
  }
  assert.equal(shared.sizeBytes, 0);
});

test("streams that share their events pause at 64 MiB, or at 4 MiB without a token", () => {
  assert.deepEqual(
    fill(["none", "renewable", "renewable", "fixed"], () => 1),
    [4, 64, 63, 64],
  );
});

test("when all events exceed 64 MiB, only the streams that can log in again pause", () => {
  assert.deepEqual(
    fill(["renewable", "renewable", "renewable", "fixed"], (index) => index),
    [16, 16, 16, 64],
  );
});

test("a full garbage collection runs only after long-lived events were read", () => {
  const counts = { young: 0, all: 0 };
  const shared = new SharedEvents({ collectYoung: () => counts.young++, collectAll: () => counts.all++ });
  const { backlog, read } = stalled(shared, "fixed");

  for (let revision = 1; revision <= 40; revision++) {
    backlog.send(responseOf(revision));
    read(1);
  }
  assert.deepEqual(counts, { young: 20, all: 0 });

  for (let revision = 41; revision <= 80; revision++) backlog.send(responseOf(revision));
  read();
  assert.equal(counts.all, 1);
});

test("the status follows the queued responses", () => {
  const { backlog, received, endings, read } = stalled(new SharedEvents(), "none");
  for (const revision of [1, 2]) backlog.send(responseOf(revision));
  backlog.end({ code: grpcCodes.unavailable, message: "" });

  assert.deepEqual([read(1), endings], [false, []]);
  assert.deepEqual([read(), received.length, endings], [true, 2, [grpcCodes.unavailable]]);
});

test("a stream that queues more than 128 MiB ends, and releases its events", () => {
  const shared = new SharedEvents();
  const { backlog, endings } = stalled(shared, "fixed");
  let count = 0;
  while (count < 200 && backlog.send(responseOf(1))) count++;
  assert.deepEqual([count, endings, shared.sizeBytes], [128, [grpcCodes.resourceExhausted], 0]);
});

test("queuing and merging keep the order of events, control responses and the ends of fragments", () => {
  const step = fc.record({
    watchId: fc.nat(1),
    sizeBytes: fc.constantFrom(1, 5_000, 20_000),
    kind: fc.constantFrom("events", "fragment", "progress", "read"),
  });
  const itemsOf = ({ watchId, header, events, fragment }: WatchResponse) =>
    events.length === 0 ? [[watchId, header!.revision]] : events.map(({ kv }) => [watchId, kv, fragment]);

  fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
      const shared = new SharedEvents();
      const { backlog, received, read } = stalled(shared, "fixed");
      const sent: WatchResponse[] = [];

      for (const [index, { kind, ...more }] of steps.entries()) {
        const response = { ...responseOf(index + 1, more), fragment: kind === "fragment" };
        if (kind === "progress") response.events = [];
        if (kind === "read") read(1);
        sent.push(response);
        backlog.send(response);
      }
      read();

      assert.deepEqual(received.flatMap(itemsOf), sent.flatMap(itemsOf));
      for (const { header, events } of received.filter((one) => one.events.length > 0))
        assert.equal(header!.revision, events.at(-1)!.kv!.modRevision);
      assert.equal(shared.sizeBytes, 0);
    }),
  );
});
