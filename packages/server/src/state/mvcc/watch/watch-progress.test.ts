import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { WatchFixture } from "./testing/watch-fixture.ts";

describe("a requested progress notification", () => {
  test("is reported for the whole stream, even without watches", () => {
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

  test("is sent after the events that were queued before the request", () => {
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

  test("waits until a watch that starts in the past has caught up, even if the history has no events for it", () => {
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

  test("waits while the client does not read", () => {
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

  test("is sent once the watch that it waits for is cancelled", () => {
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

describe("periodic progress", () => {
  test("carries the ID of each idle watch that requested it", () => {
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

  test("is not sent while events are queued, and stops with the last watch that requested it", () => {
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
