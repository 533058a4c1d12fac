/** The contract tests of `JournalDatabase`, which run against both `MemoryJournal` and PostgreSQL. */
import assert from "node:assert/strict";
import type { OpenDigest } from "../../../ports/index.ts";
import { sha256 } from "../batch.ts";
import { type AppendRequest, type JournalDatabase, JournalUnavailableError } from "../database.ts";

/** The implementation of `JournalDatabase` that is under test. */
export interface JournalDatabaseSubject {
  readonly openDigest: OpenDigest;
  /** Connects one more server to the database, which is empty at first. */
  connect(): JournalDatabase;
}

/** A cluster ID above 2^63, which does not fit a signed 64-bit column without conversion. */
const clusterId = 0xfedcba9876543210n;
const holder = 0x8000000000000001n;
const firstHash = new Uint8Array(32).fill(7);

async function setUp({ connect, openDigest }: JournalDatabaseSubject): Promise<Fixture> {
  const one = connect();
  const other = connect();
  assert.equal(await one.open(), undefined);
  await Promise.all([one, other].map((each) => each.create({ clusterId, hash: firstHash, stopReason: undefined })));
  await Promise.all([one.open(), other.open()]);

  const batch = (sequence: number, rest: Partial<AppendRequest> = {}): AppendRequest => {
    const data = Uint8Array.of(0, 255, 92, sequence);
    const content = { entryCount: 2, data, digest: sha256(openDigest, data) };
    return {
      clusterId,
      writer: holder,
      sequence,
      ...content,
      afterIndex: 0,
      claim: undefined,
      hint: "change",
      ...rest,
    };
  };

  return { one, other, batch, openDigest };
}

interface Fixture {
  readonly one: JournalDatabase;
  readonly other: JournalDatabase;
  readonly openDigest: OpenDigest;
  /** Returns a request for a batch of two entries. */
  batch(sequence: number, rest?: Partial<AppendRequest>): AppendRequest;
}

async function checkpointAt(database: JournalDatabase, index: number) {
  const draft = (await database.beginCheckpoint({ clusterId, term: 0 }))!;
  assert.equal(await database.writeChunk(draft, { number: 0, data: Uint8Array.of(index) }), true);
  const checkpoint = { id: draft.id, index, chunkCount: 1, sizeBytes: 1 };
  return { draft, checkpoint, publish: () => database.publishCheckpoint(draft, { checkpoint, trimmedIndex: index }) };
}

const checks: Record<string, (fixture: Fixture) => Promise<void>> = {
  "an append reaches only the database that the writer has read": async ({ one, other, batch }) => {
    const origin = (await one.read(0)).origin!;
    assert.deepEqual((await other.read(0)).origin, origin);
    await assert.rejects(one.append(batch(1, { origin: { ...origin, instance: "copy" } })), JournalUnavailableError);
    await one.probeWrite();
    assert.equal((await one.read(0)).head.index, 0);
    assert.equal(await one.append(batch(1, { origin, afterIndex: 1 })), "refused");
    assert.equal(typeof (await one.append(batch(1, { origin }))), "object");
  },
  "a second create changes nothing": async ({ one }) => {
    await one.create({ clusterId: 5n, hash: new Uint8Array(32), stopReason: "no" });
    const head = (await one.open())!;
    assert.deepEqual([head.clusterId, head.hash, head.index, head.stopReason], [clusterId, firstHash, 0, undefined]);
  },

  "concurrent appends get gapless indexes and one hash chain": async ({ one, other, batch, openDigest }) => {
    await Promise.all(Array.from({ length: 20 }, (_, at) => (at % 2 === 0 ? one : other).append(batch(at))));
    let last = { index: 0, hash: firstHash as Uint8Array };
    while (last.index < 40) {
      const { head, batches } = await other.read(last.index);
      assert.ok(head.index === 40 && batches.length > 0);
      for (const next of batches) {
        assert.equal(next.index, last.index + 2);
        assert.deepEqual(next.hash, sha256(openDigest, last.hash, sha256(openDigest, next.data)));
        last = next;
      }
    }

    const { head, batches } = await one.read(40);
    assert.deepEqual([head.hash, head.appendedBytes, batches], [last.hash, 80, []]);
  },

  "a batch that is sent twice at once is stored once": async ({ one, other, batch }) => {
    const results = await Promise.all([one.append(batch(1)), other.append(batch(1))]);
    assert.equal(results.filter((result) => result === "duplicate").length, 1);
    assert.equal((await one.read(0)).head.index, 2);
  },

  "a repeated batch is refused once its first copy may have been trimmed": async ({ one, batch }) => {
    await one.append(batch(1));
    assert.equal(await (await checkpointAt(one, 2)).publish(), true);
    await one.trim();
    assert.equal(await one.append(batch(1)), "refused");
    assert.deepEqual((await one.read(0)).batches, []);
    assert.notEqual(await one.append(batch(2, { afterIndex: 2 })), "refused");
  },

  "an append is refused for another cluster, a lost tail or a stopped journal": async ({ one, batch }) => {
    assert.equal(await one.append(batch(1, { clusterId: 5n })), "refused");
    assert.equal(await one.append(batch(1, { afterIndex: 1 })), "refused");
    await one.stopJournal(clusterId, "first");
    await one.stopJournal(clusterId, "second");
    assert.equal(await one.append(batch(1)), "refused");
    assert.equal((await one.read(0)).head.stopReason, "first");

    await one.resumeJournal("second");
    assert.equal(await one.append(batch(1)), "refused");
    await one.resumeJournal("first");
    assert.notEqual(await one.append(batch(1)), "refused");
  },

  "timers are set and deleted, unless their term is over": async ({ one, other, batch }) => {
    const changes = (values: Record<string, string | undefined>) => new Map(Object.entries(values));
    assert.deepEqual(await Promise.all([one.readTimers(), other.readTimers()]), [new Map(), new Map()]);
    assert.equal(await one.writeTimers(changes({ a: "1", b: "1", c: "" }), 0), true);

    await one.append(batch(1, { claim: { term: 1, holder } }));
    assert.equal(await one.writeTimers(changes({ c: undefined, d: "1" }), 0), false);
    assert.equal(await one.writeTimers(changes({ a: undefined, b: "2" })), true);

    const timers = await other.readTimers();
    assert.deepEqual([...timers].map(([name, { value }]) => name + value).sort(), ["b2", "c"]);
    assert.ok(timers.get("c")!.ageMs >= timers.get("b")!.ageMs);
  },

  "one of two claims to a term wins, and later batches carry that term": async ({ one, other, batch }) => {
    const claim = { term: 1, holder };
    const results = await Promise.all([one.append(batch(1, { claim })), other.append(batch(2, { claim }))]);
    assert.equal(results.filter((result) => result === "refused").length, 1);
    await one.append(batch(3));
    const { head, batches } = await one.read(0);
    for (const each of [head, ...batches]) assert.deepEqual([each.term, each.holder], [1, holder]);
  },

  "a later draft or term fences a checkpoint": async ({ one, other, batch }) => {
    await one.append(batch(1));
    const overtaken = await checkpointAt(one, 2);
    const deposed = await checkpointAt(other, 2);
    assert.equal(await overtaken.publish(), false);
    assert.equal(await one.readChunk(overtaken.draft.id, 0), undefined);
    await one.append(batch(2, { claim: { term: 1, holder } }));
    assert.equal(await other.writeChunk(deposed.draft, { number: 1, data: Uint8Array.of(1) }), false);
    assert.equal(await deposed.publish(), false);
    assert.equal(await other.beginCheckpoint({ clusterId, term: 0 }), undefined);
    assert.equal((await one.read(0)).head.checkpoint, undefined);
  },

  "a checkpoint stays readable until a complete one replaces it": async ({ one, batch }) => {
    await one.append(batch(1));
    await one.append(batch(2));
    const first = await checkpointAt(one, 2);
    await first.publish();

    const second = await checkpointAt(one, 4);
    await one.trim();
    assert.deepEqual(await one.readChunk(first.draft.id, 0), Uint8Array.of(2));
    assert.equal((await one.read(2)).batches.length, 1);

    const incomplete = { checkpoint: { ...second.checkpoint, chunkCount: 2 }, trimmedIndex: 4 };
    assert.equal(await one.publishCheckpoint(second.draft, incomplete), false);
    assert.equal(await second.publish(), true);
    await one.trim();
    assert.equal(await one.readChunk(first.draft.id, 0), undefined);
    assert.deepEqual((await one.read(4)).head.checkpoint, second.checkpoint);
  },

  "a pulse returns the head and the other servers, and only extends the life of its own row": async (fixture) => {
    const { one, other, batch } = fixture;
    const first = { id: holder, session: clusterId, info: "first" };
    const second = { id: 2n, session: 2n, info: "second", ttlMs: 600_000, takesOver: false };
    await one.append(batch(1));
    const { head, origin } = await one.read(0);
    assert.deepEqual(await one.pulse({ ...first, ttlMs: 1 }), { head, instance: origin?.instance, others: undefined });

    await one.heartbeat({ ...first, ttlMs: 0, takesOver: false });
    assert.deepEqual((await one.pulse({ ...first, info: "renewed", ttlMs: 600_000 })).others, []);
    assert.equal((await one.pulse({ ...first, session: 9n, ttlMs: 600_000 })).others, undefined);
    assert.deepEqual(withoutTimes(await other.heartbeat(second)), [{ ...first, info: "renewed" }]);

    const [seen] = (await other.pulse(second)).others ?? [];
    assert.deepEqual([seen?.id, Math.round((seen?.leftMs ?? 0) / 100_000)], [holder, 6]);
  },

  "heartbeats list the other live servers and detect a second process": async ({ one, other }) => {
    const first = { id: holder, session: clusterId, info: "ü" };
    const second = { id: 2n, session: 2n, info: "", ttlMs: 0, takesOver: false };
    const beat = { ...first, ttlMs: 600_000, takesOver: false };
    assert.deepEqual(await one.heartbeat(beat), []);
    assert.deepEqual(withoutTimes(await other.heartbeat(second)), [first]);
    assert.deepEqual(await one.heartbeat(beat), []);
    assert.deepEqual(await other.heartbeat({ ...beat, session: 9n, takesOver: true }), []);
    assert.equal(await one.heartbeat(beat), "taken");
    await one.removeServers(first);
    assert.deepEqual(withoutTimes(await other.heartbeat(second)), [{ ...first, session: 9n }]);
    await other.removeServers({ id: holder, session: 9n });
    assert.deepEqual(await other.heartbeat(second), []);
  },
};

function withoutTimes(rows: Awaited<ReturnType<JournalDatabase["heartbeat"]>>) {
  return rows === "taken" ? rows : rows.map(({ leftMs: _, ...row }) => row);
}

/** The test cases that every `JournalDatabase` implementation must pass. Each needs its own empty database. */
export const journalDatabaseContract = Object.entries(checks).map(([name, check]) => ({
  name,
  run: async (subject: JournalDatabaseSubject) => check(await setUp(subject)),
}));
