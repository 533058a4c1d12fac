import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { WatchFixture } from "./testing/watch-fixture.ts";

describe("requested progress notifications", () => {
  test("a progress request gets one notification for the whole stream (watch ID -1), even if the stream has no watches", () => {
    const store = new WatchFixture();
    const client = store.client();
    client.stream.progress();
    client.create("a");
    store.write("b=1");
    client.stream.progress();
    assert.deepEqual(client.seen(), [
      { rev: 1, watchId: -1 },
      { rev: 1, created: true },
      { rev: 2, watchId: -1 },
    ]);
  });

  test("a progress notification is sent after the events that were queued before the progress request", () => {
    const store = new WatchFixture();
    const client = store.client();
    client.create("a");
    store.announce("a=1");
    client.stream.progress();
    store.announce("b=1");
    store.hub.flush();
    assert.deepEqual(client.seen().slice(1), [
      { rev: 2, events: ["2:a=1"] },
      { rev: 3, watchId: -1 },
    ]);
  });

  test("a progress notification waits for a watch on a past revision to catch up, even if the history has no events for it", () => {
    const store = new WatchFixture();
    store.write("b=1");
    const client = store.client();
    client.create("a", { startRevision: 1 });
    client.stream.progress();
    client.stream.progress();
    assert.deepEqual(client.seen(), [{ rev: 2, created: true }]);
    store.clock.advance(10);
    assert.deepEqual(client.seen(), [{ rev: 2, watchId: -1 }]);
  });

  test("a progress notification waits until a slow client resumes reading and has received the pending events", () => {
    const store = new WatchFixture();
    const client = store.client();
    client.create("a");
    client.room = 1;
    store.write("a=1");
    store.write("a=2");
    client.stream.progress();
    client.take();
    client.resume(10);
    assert.deepEqual(client.seen(), [
      { rev: 3, events: ["3:a=2"] },
      { rev: 3, watchId: -1 },
    ]);
  });

  test("a progress notification that waits for a watch to catch up is sent when that watch is cancelled", () => {
    const store = new WatchFixture();
    store.write("a=1");
    const client = store.client();
    client.create("a", { startRevision: 1 });
    client.stream.progress();
    client.stream.cancel(0);
    assert.deepEqual(client.seen().slice(1), [
      { rev: 2, canceled: true },
      { rev: 2, watchId: -1 },
    ]);
  });
});

describe("periodic progress notifications", () => {
  test("each idle watch with progressNotify gets a periodic progress notification with its own watch ID", () => {
    const store = new WatchFixture({ progressIntervalMs: 1000 });
    const client = store.client();
    client.create("a", { progressNotify: true });
    client.create("a");
    client.create("b", { progressNotify: true });
    client.take();
    store.clock.advance(1000);
    store.write("a=1");
    store.clock.advance(1000);
    store.clock.advance(1000);
    assert.deepEqual(client.seen(), [
      { rev: 1 },
      { rev: 1, watchId: 2 },
      { rev: 2, events: ["2:a=1"] },
      { rev: 2, watchId: 1, events: ["2:a=1"] },
      { rev: 2, watchId: 2 },
      { rev: 2 },
      { rev: 2, watchId: 2 },
    ]);
  });

  test("periodic progress is not sent while events are queued, and its timer stops when no watch with progressNotify is left", () => {
    const store = new WatchFixture({ progressIntervalMs: 1000 });
    const client = store.client();
    client.create("a", { progressNotify: true });
    client.take();
    store.announce("a=1");
    store.clock.advance(1000);
    assert.deepEqual(client.seen(), []);
    client.stream.cancel(0);
    store.clock.advance(5000);
    assert.deepEqual(client.seen(), [{ rev: 2, canceled: true }]);
    assert.equal(store.clock.pendingTimers, 0);
  });
});
