import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { WatchFixture } from "./testing/watch-fixture.ts";

describe("watch requests", () => {
  test("a watch's created response has the current revision, and the watch then gets each change of its key", () => {
    const store = new WatchFixture();
    store.write("a=0");
    const client = store.client();
    client.create("a");
    store.write("a=1");
    store.write("b=1");
    store.write("-a");
    store.write("-a");
    store.write("a=3");
    assert.deepEqual(client.seen(), [
      { rev: 2, created: true },
      { rev: 3, events: ["3:a=1"] },
      { rev: 5, events: ["5:-a"] },
      { rev: 6, events: ["6:a=3"] },
    ]);
  });

  test("automatic watch IDs start at 0, skip IDs in use and are never reused, and a client may choose any ID that is free", () => {
    const store = new WatchFixture();
    const client = store.client();
    for (const watchId of [0, 0, 7, 7, 2, 0, 0, 1, -5]) client.create("a", { watchId });
    const duplicate = {
      rev: 1,
      watchId: -1,
      created: true,
      canceled: true,
      cancelReason: "mvcc: duplicate watch ID provided on the WatchStream",
    };
    const created = (watchId: number): object => ({ rev: 1, watchId, created: true });
    assert.deepEqual(client.seen(), [
      { rev: 1, created: true },
      created(1),
      created(7),
      duplicate,
      created(2),
      created(3),
      created(4),
      duplicate,
      created(-5),
    ]);
    client.stream.cancel(7);
    client.stream.cancel(4);
    client.create("a", { watchId: 7 });
    client.create("a");
    store.write("a=1");
    assert.deepEqual(client.seen().slice(0, 4), [
      { rev: 1, watchId: 7, canceled: true },
      { rev: 1, watchId: 4, canceled: true },
      created(7),
      created(5),
    ]);
  });

  test("a cancelled watch gets no more events, and cancelling it again or cancelling an unknown ID gets no response", () => {
    const store = new WatchFixture();
    const client = store.client();
    client.create("a");
    store.announce("a=1");
    client.stream.cancel(0);
    store.hub.flush();
    store.write("a=2");
    client.stream.cancel(0);
    client.stream.cancel(55);
    assert.deepEqual(client.seen(), [
      { rev: 1, created: true },
      { rev: 2, canceled: true },
    ]);
  });

  test("a watch treats an empty key as the key 0x00 and a rangeEnd of 0x00 as unbounded, and an empty or inverted range is rejected", () => {
    const store = new WatchFixture();
    const client = store.client();
    client.create("");
    client.create("", { rangeEnd: "\0" });
    client.create("b", { rangeEnd: "a" });
    client.create("b", { rangeEnd: "b" });
    client.create("b", { rangeEnd: "c" });
    const refused = {
      rev: 1,
      watchId: -1,
      created: true,
      canceled: true,
      cancelReason: "mvcc: watcher range is empty",
    };
    assert.deepEqual(client.seen().slice(2), [refused, refused, { rev: 1, watchId: 2, created: true }]);
    store.write("a=1");
    store.write("\0=zero");
    assert.deepEqual(client.seen(), [
      { rev: 2, watchId: 1, events: ["2:a=1"] },
      { rev: 3, events: ["3:\0=zero"] },
      { rev: 3, watchId: 1, events: ["3:\0=zero"] },
    ]);
  });

  test("watchedAtMost() lists up to the given number of ranges with their watcher counts, and counts the remaining watchers", () => {
    const store = new WatchFixture();
    const client = store.client();
    for (const [key, rangeEnd] of [["b"], ["a", "c"], ["b"], ["b", "\0"]] as const)
      client.create(key, rangeEnd === undefined ? {} : { rangeEnd });
    const watched = (groupsMax: number) => {
      const { groups, others } = store.hub.watchedAtMost(groupsMax);
      return [...groups.map(({ start, end, count }) => `${start}-${end} ${count}`), others];
    };
    assert.deepEqual(watched(9), ["a-c 1", "b-undefined 1", "b-b 2", 0]);
    assert.deepEqual(watched(1), ["a-c 1", 3]);
  });

  test("a watch is rejected if its start revision is negative, or if its stream already has watchersPerStreamMax watchers", () => {
    const store = new WatchFixture({ watchersPerStreamMax: 1 });
    const client = store.client();
    client.create("a", { startRevision: -1 });
    client.create("a");
    client.create("a");
    client.stream.refuse("rpc error: code = PermissionDenied desc = etcdserver: permission denied");
    const refused = { rev: 1, watchId: -1, created: true, canceled: true };
    assert.deepEqual(client.seen(), [
      { ...refused, cancelReason: "etcdserver: mvcc: required revision has been compacted" },
      { rev: 1, created: true },
      { ...refused, cancelReason: "mvcc: too many watchers on the WatchStream" },
      { ...refused, cancelReason: "rpc error: code = PermissionDenied desc = etcdserver: permission denied" },
    ]);
  });

  test("a closed watch stream sends no responses, and leaves no watchers, pending events or timers", () => {
    const store = new WatchFixture();
    const client = store.client();
    client.create("a", { progressNotify: true });
    client.create("a", { startRevision: 1 });
    store.announce("a=1");
    client.take();
    client.stream.close();
    client.stream.close();
    store.hub.flush();
    client.create("a");
    client.stream.progress();
    client.stream.writable();
    store.clock.advance(3_600_000);
    assert.deepEqual(client.seen(), []);
    assert.equal(store.metrics.value("etcd_debugging_mvcc_watcher_total"), 0);
    assert.equal(store.metrics.value("etcd_debugging_mvcc_watch_stream_total"), 0);
    assert.equal(store.metrics.value("etcd_debugging_mvcc_pending_events_total"), 0);
    assert.equal(store.clock.pendingTimers, 0);
  });
});

describe("events", () => {
  test("the events of one revision arrive in one response, in the order of the transaction's operations", () => {
    const store = new WatchFixture();
    store.write("t/d=0");
    const client = store.client();
    client.create("t/", { rangeEnd: "t0", prevKv: true });
    client.create("t/b");
    store.write("t/c=1", "t/a=1", "-t/d", "t/b=1", "other=1");
    assert.deepEqual(client.seen().slice(2), [
      { rev: 3, events: ["3:t/c=1", "3:t/a=1", "3:-t/d<0", "3:t/b=1"] },
      { rev: 3, watchId: 1, events: ["3:t/b=1"] },
    ]);
  });

  test("revisions that are flushed together arrive in one response, in order, and its header has the revision of its last event", () => {
    const store = new WatchFixture();
    const client = store.client({ framed: false });
    client.create("a");
    client.take();
    store.announce("a=1");
    store.announce("a=2");
    store.announce("b=1");
    store.term = 3;
    store.hub.flush();
    const [message] = client.take();
    assert.equal(message?.header?.revision, 3);
    assert.equal(message?.header?.raftTerm, 3);
    assert.deepEqual(
      message?.events.map((event) => event.kv?.modRevision),
      [2, 3],
    );
  });

  test("filters omit puts or deletions from both live and historical events", () => {
    const store = new WatchFixture();
    const early = store.client();
    const late = store.client();
    for (const filters of [[0], [1], [0, 1], [0, 0], [9]]) early.create("f", { filters });
    for (const change of ["f=1", "-f", "f=2"]) store.write(change);
    for (const filters of [[0], [1], [0, 1]]) late.create("f", { filters, startRevision: 2 });
    store.clock.advance(10);
    assert.deepEqual(early.seen().slice(5), [
      { rev: 2, watchId: 1, events: ["2:f=1"] },
      { rev: 2, watchId: 4, events: ["2:f=1"] },
      { rev: 3, events: ["3:-f"] },
      { rev: 3, watchId: 3, events: ["3:-f"] },
      { rev: 3, watchId: 4, events: ["3:-f"] },
      { rev: 4, watchId: 1, events: ["4:f=2"] },
      { rev: 4, watchId: 4, events: ["4:f=2"] },
    ]);
    assert.deepEqual(late.seen().slice(3), [
      { rev: 4, watchId: 1, events: ["2:f=1", "4:f=2"] },
      { rev: 3, events: ["3:-f"] },
    ]);
  });

  test("an event has no prevKv if it creates the key, or if the previous value was compacted", () => {
    const store = new WatchFixture();
    for (const change of ["a=1", "a=2", "a=3", "-a", "a=5"]) store.write(change);
    store.history.compact(3);
    const client = store.client();
    client.create("a", { startRevision: 3, prevKv: true });
    store.clock.advance(10);
    assert.deepEqual(client.seen().slice(1), [{ rev: 6, events: ["3:a=2", "4:a=3<2", "5:-a<3", "6:a=5"] }]);
  });

  test("the previous value is looked up when the event happens, not when it is sent", () => {
    const store = new WatchFixture();
    store.write("a=1");
    const client = store.client();
    client.create("a", { prevKv: true });
    client.room = 0;
    store.write("a=2");
    store.write("a=3");
    store.history.compact(4);
    client.resume(10);
    assert.deepEqual(client.seen().slice(1), [
      { rev: 3, events: ["3:a=2<1"] },
      { rev: 4, events: ["4:a=3<2"] },
    ]);
  });

  test("a large revision is fragmented only for watches that request fragments", () => {
    const store = new WatchFixture({ maxRequestBytes: 1.5 * 1024 * 1024 });
    const large = "x".repeat(700_000);
    for (const key of ["g/1", "g/2", "g/3"]) store.write(`${key}=${large}`);
    store.write("g/4=s");
    const client = store.client();
    client.create("g/", { rangeEnd: "g0", prevKv: true, fragment: true });
    client.create("g/", { rangeEnd: "g0", prevKv: true });
    client.take();
    store.write("-g/1", "-g/2", "-g/3", "-g/4");
    store.clock.advance(100);
    const pieces = client.take().map((message) => [message.watchId, message.fragment, message.events.length]);
    assert.deepEqual(
      pieces.toSorted(([left], [right]) => Number(left) - Number(right)),
      [
        [0, true, 2],
        [0, false, 2],
        [1, false, 4],
      ],
    );
  });
});

describe("watches that start at a past or future revision", () => {
  test("a watch from a past revision catches up, then continues live without a gap or a duplicate", () => {
    const store = new WatchFixture({ sliceEvents: 1 });
    for (const change of ["a=1", "b=1", "a=2", "-a", "a=3", "c=1"]) store.write(change);
    const client = store.client();
    client.create("a", { startRevision: 4 });
    store.write("a=4");
    assert.deepEqual(client.seen(), [{ rev: 7, created: true }]);
    store.clock.advance(10);
    store.write("a=5");
    const events = client.take().flatMap((message) => message.events.map((event) => event.kv?.modRevision));
    assert.deepEqual(events, [4, 5, 6, 8, 9]);
  });

  test("a watch from a future revision gets no older events, and no periodic progress notification before that revision", () => {
    const store = new WatchFixture({ progressIntervalMs: 1000 });
    const client = store.client();
    client.create("a", { startRevision: 4, progressNotify: true });
    store.write("a=2");
    client.stream.progress();
    store.clock.advance(1000);
    assert.deepEqual(client.seen(), [
      { rev: 1, created: true },
      { rev: 2, watchId: -1 },
    ]);
    store.write("a=3");
    client.stream.progress();
    store.write("a=4");
    assert.deepEqual(client.seen(), [
      { rev: 3, watchId: -1 },
      { rev: 4, events: ["4:a=4"] },
    ]);
  });

  test("a watch from a compacted revision is created, then cancelled, and its ID stays in use until the client cancels it", () => {
    const store = new WatchFixture();
    for (const change of ["a=1", "a=2", "a=3", "a=4"]) store.write(change);
    store.history.compact(4);
    const client = store.client();
    client.create("b");
    client.create("a", { startRevision: 2 });
    client.create("a", { watchId: 1 });
    store.write("b=1");
    client.stream.cancel(1);
    client.stream.cancel(1);
    const [, created, ended, duplicate, event, cancelled, ...rest] = client.seen();
    assert.deepEqual(created, { rev: 5, watchId: 1, created: true });
    assert.deepEqual(ended, { rev: 0, watchId: 1, canceled: true, compactRevision: 4 });
    assert.equal("cancelReason" in duplicate!, true);
    assert.deepEqual(event, { rev: 6, events: ["6:b=1"] });
    assert.deepEqual(cancelled, { rev: 6, watchId: 1, canceled: true });
    assert.deepEqual(rest, []);
  });

  test("a watch can start at the compacted revision itself, and receives a deletion at that revision", () => {
    const store = new WatchFixture();
    for (const change of ["a=1", "-a", "b=1"]) store.write(change);
    store.history.compact(3);
    const client = store.client();
    client.create("a", { startRevision: 3 });
    store.clock.advance(10);
    assert.deepEqual(client.seen(), [
      { rev: 4, created: true },
      { rev: 3, events: ["3:-a"] },
    ]);
  });

  test("compaction does not disturb a watch that is up to date", () => {
    const store = new WatchFixture();
    const client = store.client();
    client.create("a", { prevKv: true });
    store.write("a=1");
    store.history.compact(2);
    store.write("a=2");
    assert.deepEqual(client.seen().slice(1), [
      { rev: 2, events: ["2:a=1"] },
      { rev: 3, events: ["3:a=2<1"] },
    ]);
  });

  test("after a snapshot is restored, a watcher receives the events that it missed, and then live events", () => {
    const store = new WatchFixture();
    const client = store.client();
    const slow = store.client();
    client.create("a");
    client.create("a", { startRevision: 9 });
    slow.create("b");
    store.announce("a=1");
    store.history.write([{ type: 0, key: "a", value: "2" }]);
    store.history.write([{ type: 0, key: "b", value: "3" }]);
    slow.room = 0;
    store.hub.restored();
    store.clock.advance(10);
    store.write("a=4");
    assert.deepEqual(client.seen().slice(2), [
      { rev: 3, events: ["2:a=1", "3:a=2"] },
      { rev: 5, events: ["5:a=4"] },
    ]);
    assert.equal(store.hub.revision, 5);
  });
});
