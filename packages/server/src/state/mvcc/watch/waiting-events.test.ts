/** Tests that events buffered for a paused stream do not retain the buffers they came from. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { changeOf, WatchFixture } from "./testing/watch-fixture.ts";

test("an event that is buffered for a paused stream is copied out of the shared buffer that held its record", () => {
  const fixture = new WatchFixture();
  const client = fixture.client();
  client.room = 1;
  client.create("a");
  client.take();

  const slab = new Uint8Array(64 * 1024);
  for (const change of ["a=1", "a=2"]) {
    const written = fixture.history.write([changeOf(change)]);
    assert.ok(written?.events[0] !== undefined);
    const [event] = written.events;
    slab.set(event.kvRaw);
    fixture.hub.notify(written.revision, [{ ...event, kvRaw: slab.subarray(0, event.kvRaw.length) }]);
    fixture.hub.flush();
    // Overwrite the slab. If the queued event still referred to it, the client would receive zeros.
    slab.fill(0);
  }

  client.resume(Number.POSITIVE_INFINITY);
  assert.deepEqual(client.seen(), [{ rev: 3, events: ["2:a=1", "3:a=2"] }]);
});
