import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { WatchFixture } from "../../state/mvcc/watch/testing/index.ts";
import { ChangeStreams } from "./change-stream.ts";

const pauseMs = 1_000;
const login = { username: "" };
const openReads = { add() {}, delete() {}, allows: () => true };
const everything = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), fromRevision: 0 };

function follow(t: TestContext, store: WatchFixture, fromRevision = 0) {
  const gone = new AbortController();
  t.after(() => gone.abort());
  const keys = { key: new TextEncoder().encode("a"), rangeEnd: new TextEncoder().encode("b") };
  const streams = new ChangeStreams(store, openReads);
  const news = streams.follow({ ...keys, fromRevision, login, signal: gone.signal });
  const hasBegun = news.next();
  const next = async () => {
    await hasBegun;
    const coming = news.next();
    store.clock.advance(pauseMs);
    return (await coming).value ?? assert.fail("the stream ended");
  };
  /** Returns the revision, kind, key and value of each change, followed by "cut" if changes were omitted. */
  const told = async () => {
    const { changes, isCut } = await next();
    const texts = changes.map(
      ({ kind, isNew, key, value, revision }) =>
        `${revision} ${isNew ? "new " : ""}${kind} ${atob(key)}=${value === null ? "?" : atob(value)}`,
    );
    return isCut ? [...texts, "cut"] : texts;
  };
  return { next, told, news, gone, hasBegun, streams };
}

test("a change stream sends the first change at once, and batches the changes that follow shortly after it", async (t) => {
  const store = new WatchFixture();
  const { told, news, gone } = follow(t, store);
  const first = told();
  store.write("b=0");
  store.write("a=1");
  assert.deepEqual(await first, ["3 new put a=1"]);
  store.write("a=2");
  store.write("-a");
  store.write(`a1=${"x".repeat(200)}`);
  assert.deepEqual(await told(), ["4 put a=2", "5 delete a=2", `6 new put a1=${"x".repeat(120)}`]);
  const last = news.next();
  gone.abort();
  store.clock.advance(pauseMs);
  assert.equal((await last).done, true);
  store.write("a=9");
  assert.equal(store.metrics.value("etcd_debugging_mvcc_watcher_total"), 0);
});

test("a client that reconnects gets the changes that it missed", async (t) => {
  const store = new WatchFixture();
  for (const change of ["a=1", "b=1", "a=2"]) store.write(change);
  assert.deepEqual(await follow(t, store, 3).told(), ["4 put a=2"]);
});

test("a burst of 450 changes is sent completely; in a burst of 10,000, the stream skips ahead to the newest changes", async (t) => {
  const store = new WatchFixture({ answerBytes: 1_000 });
  const { next } = follow(t, store, 2);
  const readUntil = async (revision: number) => {
    const all = { revisions: [] as number[], isCut: false };
    while (all.revisions.at(-1) !== revision) {
      const { changes, isCut } = await next();
      assert.ok(changes.length <= 100, `${changes.length} at once`);
      all.revisions.push(...changes.map((change) => change.revision));
      all.isCut ||= isCut;
    }
    return all;
  };
  for (let count = 0; count < 450; count++) store.write("a=1");
  const burst = await readUntil(451);
  assert.deepEqual([burst.revisions.length, burst.isCut], [450, false]);
  for (let count = 0; count < 10_000; count++) store.write("a=1");
  const flood = await readUntil(10_451);
  assert.ok(flood.isCut && flood.revisions.length < 1_000, `${flood.revisions.length} changes`);
  store.write("a=2");
  const after = await next();
  assert.deepEqual([after.isCut, after.changes.map(({ revision }) => revision)], [false, [10_452]]);
});

test("the changes of one revision are sent in one batch, up to a size limit", async (t) => {
  const store = new WatchFixture();
  const { next } = follow(t, store, 2);
  const many = (count: number) => Array.from({ length: count }, (_, at) => `a${at}=1`);
  store.write("a=1");
  store.write(...many(300));
  store.write(...many(3_000));
  const seen = [await next(), await next()].map(({ changes, isCut }) => [changes.length, isCut]);
  assert.deepEqual(seen, [
    [301, false],
    [2_000, true],
  ]);
});

test("a stream that starts at a compacted revision reports that changes were omitted, and sends the remaining ones", async (t) => {
  const store = new WatchFixture();
  for (const change of ["a=1", "a=2", "a=3", "a=4"]) store.write(change);
  store.history.compact(4);
  const { told, hasBegun } = follow(t, store, 2);
  assert.deepEqual((await hasBegun).value, { revision: 3, changes: [], isCut: true });
  assert.deepEqual(await told(), ["4 put a=3", "5 put a=4"]);
});

test("endAll() ends all open and future change streams, whether they are waiting for a change or pausing between batches", async (t) => {
  const store = new WatchFixture();
  const { next, news, streams, hasBegun } = follow(t, store);
  await hasBegun;
  const waiting = streams.follow({ ...everything, login, signal: new AbortController().signal });
  await waiting.next();
  const ends = [waiting.next()];
  store.write("a=1");
  await next();
  ends.push(news.next());
  streams.endAll();
  assert.deepEqual(
    (await Promise.all(ends)).map(({ done }) => done),
    [false, true],
  );
  assert.equal((await waiting.next()).done, true);
  assert.equal(
    (await streams.follow({ ...everything, login, signal: new AbortController().signal }).next()).done,
    true,
  );
  assert.equal(store.clock.pendingTimers, 0);
});

test("a fragmented revision is truncated when the buffer is full, and later changes are still sent", async (t) => {
  const store = new WatchFixture();
  const { next, told, hasBegun } = follow(t, store);
  await hasBegun;
  store.write(...Array.from({ length: 3_000 }, (_, i) => `a${i}=${"x".repeat(1_000)}`));
  const { changes, isCut } = await next();
  assert.deepEqual([changes.length, isCut], [2_000, true]);
  store.write("a=1");
  assert.deepEqual(await told(), ["3 new put a=1"]);
});
