import assert from "node:assert/strict";
import { test } from "node:test";
import type { raftpb } from "@etcd-ts/proto";
import { emptyConfState } from "@etcd-ts/raft";
import { SeededRandom } from "../../ports/testing/index.ts";
import { CommittedCollector } from "./committed-collector.ts";
import { CommittedCursor } from "./committed-entries.ts";
import { RecordReader } from "./record-reader.ts";
import { appended, createWal, entryOf, segmentNames, walDir, walFakes } from "./testing/wal-fixture.ts";

/** Returns a follower's WAL with a naive model of it. `step` appends, overwrites, commits or takes a snapshot. */
async function modelled(seed: number) {
  const random = new SeededRandom(seed);
  const fakes = walFakes();
  const wal = await createWal(fakes, { segmentSizeBytes: 512 });
  const hardState = { term: 2, vote: BigInt(seed % 2) << 40n, commit: 0 };
  /** The log by index. A received snapshot leaves holes, and an element without data. */
  const log: ({ term: number; data?: Uint8Array } | undefined)[] = [{ term: 0 }];
  const snapshot = (index: number) => wal.saveSnapshot({ index, term: log[index]!.term, confState: emptyConfState() });

  const step = async () => {
    const choice = random.below(10);
    if (choice === 0 && hardState.commit > 0) return snapshot(hardState.commit);
    if (choice === 1) {
      log.length = hardState.commit + 1;
      hardState.commit += 1 + random.below(6);
      log[hardState.commit] = { term: ++hardState.term };
      await snapshot(hardState.commit);
      return appended(wal, { hardState: { ...hardState } });
    }

    if (choice < 4) {
      hardState.term++;
      log.length -= random.below(log.length - hardState.commit);
    }
    const entries = Array.from({ length: 1 + random.below(4) }, (_, at) => entryOf(log.length + at, hardState.term));
    log.push(...entries);
    hardState.commit += random.below(log.length - hardState.commit);
    return appended(wal, { entries, hardState: { ...hardState } });
  };

  const check = (index: number, entries: readonly raftpb.Entry[]) => {
    assert.ok(index + entries.length - 1 <= hardState.commit, `seed ${seed}`);
    assert.deepEqual(
      entries.map((entry) => ({ ...entry })),
      log.slice(index, index + entries.length),
    );
  };
  return { disk: fakes.disk, random, log, hardState, step, check };
}

test("a cursor that jumps around in a growing WAL returns exactly the committed entries, and the term before them", async () => {
  for (let seed = 1; seed <= 40; seed++) {
    const { disk, random, log, hardState, step, check } = await modelled(seed);
    const cursor = new CommittedCursor(disk, walDir);

    for (let round = 0, index = 1; round < 60; round++) {
      await step();
      if (random.below(3) === 0) index = 1 + random.below(log.length);
      const entries = await cursor.read(index);
      const isPresent = index <= hardState.commit && log[index]?.data !== undefined;
      assert.equal(typeof entries !== "string", isPresent, `seed ${seed}, index ${index}`);
      if (typeof entries === "string") continue;

      check(index, entries);
      assert.equal(cursor.terms?.termAt(index - 1), log[index - 1]!.term, `seed ${seed}, index ${index}`);
      index += entries.length;
    }
  }
});

test("a flipped bit in a record's type, which no checksum covers, never yields a wrong entry", async () => {
  for (let seed = 1; seed <= 12; seed++) {
    const { disk, step, check } = await modelled(seed);
    for (let round = 0; round < 8; round++) await step();

    const places: { file: string; offset: number }[] = [];
    const reader = new RecordReader((_type, _data, at) => void places.push({ ...at }));
    for (const name of await segmentNames(disk))
      await reader.readSegment(await disk.open(`${walDir}/${name}`, "read"), { isLast: false });

    for (const { file, offset, mask } of places.flatMap((at) => [1, 2, 4].map((mask) => ({ ...at, mask })))) {
      disk.flip(file, { position: offset + 9, mask });
      const cursor = new CommittedCursor(disk, walDir);
      for (let index = 1; index < 40; ) {
        const entries = await cursor.read(index);
        if (typeof entries !== "string") check(index, entries);
        index += typeof entries === "string" ? 5 : entries.length;
      }
      disk.flip(file, { position: offset + 9, mask });
    }
  }
});

test("a cursor that follows the end of the WAL decodes each record once", async (t) => {
  const fakes = walFakes();
  const wal = await createWal(fakes, { segmentSizeBytes: 2048 });
  const cursor = new CommittedCursor(fakes.disk, walDir);
  const visits = t.mock.method(CommittedCollector.prototype, "visit").mock;

  for (let index = 1; index <= 100; index++) {
    await appended(wal, { entries: [entryOf(index)], hardState: { term: 1, vote: 0n, commit: index } });
    assert.equal((await cursor.read(index)).length, 1);
  }
  assert.equal(visits.callCount(), 2 * 100 + 2 * (await segmentNames(fakes.disk)).length);
});

test("a large segment is read in small windows and bounded batches, and the size of the rest is known", async () => {
  const fakes = walFakes();
  const entries = Array.from({ length: 80 }, (_, at) => ({ ...entryOf(at + 1), data: new Uint8Array(1e5).fill(1) }));
  const wal = await createWal(fakes);
  for (const entry of entries)
    await appended(wal, { entries: [entry], hardState: { term: 1, vote: 0n, commit: entry.index } });

  const cursor = new CommittedCursor(fakes.disk, walDir);
  const batch = await cursor.read(1);

  assert.ok(typeof batch !== "string");
  assert.equal(batch.length, 12);
  assert.equal(Math.max(...batch.map(({ data }) => data.buffer.byteLength)), 256 * 1024);
  assert.equal(Math.floor((await cursor.unreadBytes()) / 1e6), 6);
});
