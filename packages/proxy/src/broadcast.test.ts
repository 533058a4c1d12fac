import assert from "node:assert/strict";
import { test } from "node:test";
import { EtcdError, type Subscription, type WatchHub } from "@etcd-ts/client";
import { Event, KeyValue, WatchCreateRequest, wireErrors } from "@etcd-ts/proto";
import { Broadcasts } from "./broadcast.ts";

/** Adds a client's watch from each revision. Returns the upstream watches, and what each client has received. */
function fixture(startRevisions: readonly number[]) {
  const upstream = new Set<Subscription>();
  const hub = { add: (one: Subscription) => upstream.add(one), remove: (one: Subscription) => upstream.delete(one) };
  const broadcasts = new Broadcasts(hub as unknown as WatchHub, { coalescedWatchers: 0, coalescedEvents: 0 });

  const received = startRevisions.map((nextRevision) => {
    const own: (number | string)[] = [];
    broadcasts.add({
      request: WatchCreateRequest.create({ key: Uint8Array.of(1) }),
      nextRevision,
      reportedRevision: 0,
      tell: (_events, revision) => own.push(revision),
      end: ({ code }) => own.push(code),
      progress() {},
      interrupted() {},
      resumed() {},
    });
    return own;
  });
  return { upstream: () => [...upstream], received };
}

function deliver(subscription: Subscription, revision: number): void {
  subscription.nextRevision = revision + 1;
  subscription.listener.onEvents([Event.create({ kv: KeyValue.create({ modRevision: revision }) })], revision);
}

test("a compaction ends only the watches that need a compacted revision", () => {
  const { upstream, received } = fixture([2, 4, 5, 6]);
  upstream()[0]!.listener.onEnd(new EtcdError(wireErrors.compacted, { compactRevision: 5 }));
  assert.deepEqual(
    upstream().map(({ nextRevision }) => nextRevision),
    [5],
  );

  for (const revision of [5, 6]) deliver(upstream()[0]!, revision);
  assert.deepEqual(received, [["compacted"], ["compacted"], [5, 6], [6]]);
});

test("any other error ends all watches of the broadcast", () => {
  const { upstream, received } = fixture([2, 6]);
  upstream()[0]!.listener.onEnd(new EtcdError(wireErrors.permissionDenied));
  assert.deepEqual([received, upstream()], [[["permissionDenied"], ["permissionDenied"]], []]);
});

test("a watch from an older revision joins the shared broadcast when it has caught up", () => {
  const { upstream, received } = fixture([6, 5]);
  deliver(upstream()[1]!, 5);
  assert.equal(upstream().length, 1);

  deliver(upstream()[0]!, 6);
  assert.deepEqual(received, [[6], [5, 6]]);
});
