/** Tests how watchers receive large revisions, which are streamed from a real MvccStore. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DeleteRangeRequest, type WatchResponse } from "@etcd-ts/proto";
import { silentLogger } from "../../../ports/index.ts";
import { FakeClock, RecordedMetrics } from "../../../ports/testing/index.ts";
import { MemoryBackend } from "../../../storage/backend/testing/index.ts";
import { applyDeleteRange, isFailure, type LeaseAttachments, MvccStore } from "../index.ts";
import type { AppliedEvents } from "../stored-event.ts";
import { WatchHub } from "./index.ts";
import type { WatchSink } from "./outbox.ts";
import { WatchClient } from "./testing/watch-fixture.ts";

const leases: LeaseAttachments = { exists: () => true, attach() {}, detach() {} };
const bytes = (text: string) => new TextEncoder().encode(text);
const keyOf = (index: number) => `k${String(index).padStart(6, "0")}`;
const prefix = { rangeEnd: "l", prevKv: true };

/** An MvccStore and its WatchHub. The store starts with one revision, which puts `keys` keys of `valueBytes` each. */
class Member {
  readonly clock = new FakeClock();
  readonly store: MvccStore;
  readonly hub: WatchHub;
  /** The number of prevKv() calls in each turn of the event loop. The last element is the current turn. */
  readonly readsPerTurn = [0];

  constructor({ keys, valueBytes }: { keys: number; valueBytes: number }) {
    const { clock } = this;
    const parts = { clock, log: silentLogger, metrics: new RecordedMetrics() };
    const store = MvccStore.open({ ...parts, backend: new MemoryBackend() });
    store.write(leases, (txn) => {
      for (let i = 0; i < keys; i++) txn.put(bytes(keyOf(i)), { value: new Uint8Array(valueBytes).fill(i), lease: 0n });
    });
    const prevKv = store.prevKv.bind(store);
    const setTimer = clock.setTimer.bind(clock);
    store.prevKv = (...args) => {
      this.readsPerTurn[this.readsPerTurn.length - 1]!++;
      return prevKv(...args);
    };
    clock.setTimer = (delayMs, run) => setTimer(delayMs, () => this.readsPerTurn.push(0) && run());
    const headers = { at: (revision: number) => ({ clusterId: 1n, memberId: 1n, revision, raftTerm: 1 }) };
    this.store = store;
    this.hub = new WatchHub({ ...parts, history: store, headers });
  }

  watch(key: string, options: Parameters<WatchClient["create"]>[1] = prefix): WatchClient {
    const client = new WatchClient(this.hub, { framed: true });
    client.create(key, options);
    client.take();
    return client;
  }

  put(key: string, value = bytes("v")): void {
    this.#announce(this.store.write(leases, (txn) => txn.put(bytes(key), { value, lease: 0n })));
  }

  deleteAll(): void {
    const request = DeleteRangeRequest.create({ key: bytes("k"), rangeEnd: bytes("l") });
    const applied = applyDeleteRange(this.store, request, { leases });
    assert.ok(!isFailure(applied));
    this.#announce(applied.changes);
  }

  /** Advances the clock in 50 steps, and lets pending backend commits finish after each step. */
  async pass(ms: number): Promise<void> {
    for (let step = 0; step < 50; step++) {
      this.clock.advance(ms / 50);
      await Promise.resolve();
    }
  }

  #announce(changes: AppliedEvents | undefined): void {
    this.hub.notify(changes!.revision, changes!.events, changes!.span);
    this.hub.flush();
  }
}

const shapeOf = ({ header, events, canceled }: WatchResponse) => [
  header!.revision,
  canceled ? "canceled" : events.length,
];

function assertDeletesAll(
  responses: readonly WatchResponse[],
  { keys, valueBytes }: { keys: number; valueBytes: number },
) {
  const seen = responses
    .flatMap(({ events }) => events)
    .map(({ kv, prevKv }) => {
      return `${new TextDecoder().decode(kv!.key)} ${prevKv?.value.length} ${prevKv?.value.at(-1)}`;
    });
  assert.deepEqual(
    seen,
    Array.from({ length: keys }, (_, i) => `${keyOf(i)} ${valueBytes} ${i % 256}`),
  );
}

const fewLarge = { keys: 60, valueBytes: 100_000 };
const manySmall = { keys: 20_000, valueBytes: 1 };

for (const [name, shape, readsMax] of [
  ["large values", fewLarge, 16],
  ["many keys", manySmall, 1_500],
] as const) {
  test(`a delete of ${name} is read over several turns, but reaches a live and a catching-up watcher in one response each`, async () => {
    const member = new Member(shape);
    const live = member.watch("k");
    member.deleteAll();
    await member.pass(500);
    const resumed = member.watch("k", { ...prefix, startRevision: 3 });
    await member.pass(500);
    for (const responses of [live.take(), resumed.take()]) {
      assert.deepEqual(responses.map(shapeOf), [[3, shape.keys]]);
      assertDeletesAll(responses, shape);
    }
    assert.ok(Math.max(...member.readsPerTurn) <= readsMax, String(member.readsPerTurn));
  });
}

test("fragments of a large revision stay below the request limit plus 512 KiB, and all but the last have the fragment flag", async () => {
  const member = new Member(fewLarge);
  const client = member.watch("k", { ...prefix, fragment: true });
  member.deleteAll();
  await member.pass(500);
  const responses = client.take();
  assert.deepEqual(
    responses.map(({ events, fragment }) => [events.length, fragment]),
    [
      [20, true],
      [20, true],
      [20, false],
    ],
  );
  assertDeletesAll(responses, fewLarge);
});

test("a large revision is read at most about twice however many watchers there are, and each watcher gets only its own keys", async () => {
  const member = new Member(manySmall);
  const whole = Array.from({ length: 5 }, () => member.watch("k"));
  const single = Array.from({ length: 50 }, (_, i) => member.watch(keyOf(400 * i), { prevKv: true }));
  const none = [member.watch(`${keyOf(5)}x`, {}), member.watch("k", { ...prefix, filters: [1] })];
  member.deleteAll();
  member.put(`${keyOf(5)}x`);
  await member.pass(500);
  for (const client of whole)
    assert.deepEqual(client.take().map(shapeOf), [
      [3, manySmall.keys],
      [4, 1],
    ]);
  for (const client of single) assert.deepEqual(client.take().map(shapeOf), [[3, 1]]);
  for (const client of none) assert.deepEqual(client.take().map(shapeOf), [[4, 1]]);
  assert.ok(member.readsPerTurn.reduce((sum, count) => sum + count) < 2.1 * manySmall.keys);
});

test("a large event for 200 streams is sent to only 20 of them at once, and to the others in later turns", async () => {
  const member = new Member({ keys: 1, valueBytes: 1 });
  const clients = Array.from({ length: 200 }, () => member.watch("k"));
  member.put("k1", new Uint8Array(200_000));
  const atOnce = clients.map((client) => client.take());
  assert.equal(atOnce.flat().length, 20);
  await member.pass(500);
  for (const [i, client] of clients.entries())
    assert.deepEqual([...atOnce[i]!, ...client.take()].map(shapeOf), [[3, 1]]);
});

test("while a large revision is being sent on a watch stream, the stream's other responses wait until it is complete", async () => {
  const member = new Member(fewLarge);
  const client = member.watch("k");
  client.create("other");
  client.take();
  client.room = 3;
  member.deleteAll();
  await member.pass(500);
  assert.ok(client.missingBytes > 5_900_000, "it went on despite the pause");
  member.put("other");
  client.stream.cancel(0);
  client.stream.progress();
  client.resume(Number.POSITIVE_INFINITY);
  assert.equal(client.stream.paused, true);
  await member.pass(500);
  assert.deepEqual(client.take().map(shapeOf), [
    [3, 60],
    [4, "canceled"],
    [4, 1],
    [4, 0],
  ]);
  assert.equal(client.stream.paused, false);
});

test("watchers lose no event and no previous value to a compaction right after a large revision", async () => {
  const member = new Member(fewLarge);
  const client = member.watch("k");
  member.deleteAll();
  member.put("k1");
  member.put("k2");
  member.store.compact(5);
  for (let seconds = 0; seconds < 20; seconds++) {
    client.resume(30);
    await member.pass(1000);
  }
  const responses = client.take();
  assertDeletesAll(responses.slice(0, 1), fewLarge);
  assert.deepEqual(responses.slice(1).map(shapeOf), [[5, 2]]);
  assert.equal(member.store.isCompacting, false);
});

for (const [name, room, seconds] of [
  ["stalled", 0, 11],
  ["very slow", 1, 66],
] as const) {
  test(`a ${name} client delays a compaction for at most ${seconds} s, and keeps its stream until a compaction occurs`, async () => {
    const member = new Member(fewLarge);
    const client = member.watch("k");
    client.room = 3;
    member.deleteAll();
    await member.pass(600_000);
    assert.equal(client.isAborted, false);
    member.store.compact(3);
    for (let second = 0; second < seconds; second++) {
      if (room > 0) client.resume(room);
      await member.pass(1000);
    }
    assert.deepEqual([client.isAborted, member.store.isCompacting], [true, false]);
  });
}

test("a watch stream that closes while a large revision is being sent to it does not delay compaction", async () => {
  const member = new Member(fewLarge);
  const client = member.watch("k");
  client.room = 3;
  member.deleteAll();
  await member.pass(500);
  client.stream.close();
  member.store.compact(3);
  await member.pass(500);
  assert.equal(member.store.isCompacting, false);
});

for (const [kind, keys] of Object.entries({ small: 2, large: 2_000 })) {
  test(`a paused watch that has lost its access is cancelled in place of a ${kind} revision`, () => {
    const member = new Member({ keys, valueBytes: 1_000 });
    let version = 0;
    const refusalOf = ({ rangeEnd }: { rangeEnd: Uint8Array }) =>
      version > 0 && rangeEnd.length > 0 ? "denied" : undefined;
    const access = { version: () => version, refusalOf, onCancelled() {} };
    const client = new WatchClient(member.hub, { framed: true, access });
    client.room = 0;
    client.create("k", { ...prefix, startRevision: 1 });
    client.create(keyOf(1), { startRevision: 1 });
    client.take();

    version++;
    client.resume(Number.POSITIVE_INFINITY);
    member.clock.advance(1_000);

    const seen = client.take().map(({ watchId, events, cancelReason }) => [watchId, events.length, cancelReason]);
    assert.deepEqual(seen.sort(), [
      [0, 0, "denied"],
      [1, 1, ""],
    ]);
  });

  test(`a denial in place of a ${kind} revision can end the stream, and nothing follows that`, () => {
    const member = new Member({ keys, valueBytes: 1_000 });
    const status = { code: 14, message: "resume" } as const;
    const seen: unknown[] = [];
    const failures: WatchSink["failures"] = {
      endingOf(failure) {
        seen.push(failure);
        return { kind: "resume", status };
      },
      end(ended) {
        seen.push(ended);
        client.stream.close();
      },
    };
    const access = { version: () => 0, refusalOf: () => "denied", onCancelled() {} };
    const client = new WatchClient(member.hub, { framed: true, access, failures });
    client.room = 0;
    for (let count = 0; count < 2; count++) client.create("k", { ...prefix, startRevision: 1 });
    client.take();

    client.resume(Number.POSITIVE_INFINITY);
    member.clock.advance(1_000);
    assert.deepEqual([seen, client.take()], [[{ reason: "denied", hasOthers: true }, status], []]);
  });
}
