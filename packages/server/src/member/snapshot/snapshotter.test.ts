import assert from "node:assert/strict";
import { test } from "node:test";
import { EntryType, MemoryStorage, noBytes } from "@etcd-ts/raft";
import { DiskError, type DiskErrorCode } from "../../ports/index.ts";
import { FakeClock, RecordedLog, RecordedMetrics } from "../../ports/testing/index.ts";
import { CommitScheduler } from "../requests/commit-scheduler.ts";
import { Snapshotter, type SnapshotterParts } from "./snapshotter.ts";

const confState = () => ({ voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false });

async function* noTree(): AsyncGenerator<Uint8Array> {}

/**
 * Returns a Snapshotter whose backend commits by calling `commit`. `seen` records the steps of each snapshot, in order.
 */
function fixture(
  commit: () => Promise<void>,
  tree: (afterPause: () => void) => AsyncGenerator<Uint8Array> = noTree,
  { workedMs = 0, replayBytesMax = Number.POSITIVE_INFINITY, maxSnapshots = 0, isStoreFull = false } = {},
) {
  const seen: string[] = [];
  const clock = new FakeClock();
  const log = new RecordedLog();
  const durationSeconds = new RecordedMetrics().histogram({ name: "seconds", help: "" });
  const onFatal = (error: Error) => void seen.push(`fatal: ${error.message}`);
  const backend = { stagedBytes: 0, commit };
  const commitScheduler = new CommitScheduler(
    { backend, clock, durationSeconds, onCommitted: () => void seen.push("committed"), onFatal },
    { intervalMs: 100, worthwhileBytes: 100, delayMaxMs: 300, stagedBytesMax: 1000 },
  );
  const raftLog = new MemoryStorage();
  raftLog.append(
    Array.from({ length: 10 }, (_, i) => ({ term: 1, index: i + 1, type: EntryType.normal, data: noBytes })),
  );
  const saveStream = async (_: unknown, data: AsyncIterable<Uint8Array>) => {
    for await (const _piece of data);
    seen.push("file");
  };
  const reading = { index: 10, term: 1, confState: confState(), tree, workedMs, close: () => void seen.push("closed") };
  const reader = { open: async () => commitScheduler.commit().then(() => reading), committed: () => reading };
  const snapshotter = new Snapshotter(
    {
      raftLog,
      clock,
      durationSeconds,
      log,
      onFatal,
      reader,
      replayBytesMax,
      storeIndex: () => 10,
      isStoreFull: () => isStoreFull,
      wal: {
        saveSnapshot: async () => void seen.push("recorded"),
        release: async () => void seen.push("released"),
      },
      files: { saveStream, prune: async () => void seen.push("pruned") },
    } as unknown as SnapshotterParts,
    { snapshotCount: 5, snapshotCatchupEntries: 1, maxSnapshots },
  );
  return { seen, snapshotter, raftLog, clock, log, reading, durationSeconds };
}

test("a snapshot is taken after the backend commit, and the log is compacted up to it, less snapshotCatchupEntries", async () => {
  const { seen, snapshotter, raftLog } = fixture(async () => {});
  snapshotter.applied(10, confState);
  await snapshotter.idle();
  assert.deepEqual(seen, ["committed", "file", "closed", "recorded", "released"]);
  assert.equal(raftLog.firstIndex(), 10);
});

test("a snapshot is retried after a resource shortage; any other disk error is fatal", async () => {
  let code: DiskErrorCode | undefined;
  const { seen, snapshotter, raftLog, clock, log } = fixture(
    async () => {},
    async function* tree() {
      if (code !== undefined) throw new DiskError(code, { operation: "write", path: "snap" });
      yield noBytes;
    },
  );
  const attempt = async (failure?: DiskErrorCode) => {
    code = failure;
    snapshotter.applied(10, confState);
    await snapshotter.idle();
    return seen.splice(0);
  };
  for (const shortage of ["ENOSPC", "EMFILE", "ENOMEM"] as const) {
    assert.deepEqual(await attempt(shortage), ["committed", "closed"]);
    assert.match(
      String(log.take(/^warn: failed to save a raft snapshot; will retry$/)[0]?.[1]?.["error"]),
      /^write snap/,
    );
    assert.deepEqual(await attempt(), [], "no retry before the backoff");
    clock.advance(1_000);
  }
  assert.equal(raftLog.firstIndex(), 1);
  assert.deepEqual(await attempt("EIO"), ["committed", "closed", "fatal: write snap: EIO"]);
  assert.deepEqual(await attempt(), ["committed", "file", "closed", "recorded", "released"]);
});

test("a slow snapshot of the v2 tree postpones the next snapshot, but at most until ten times snapshotCount entries are applied", async () => {
  const { seen, snapshotter, clock } = fixture(async () => {}, noTree, { workedMs: 100 });
  const filesAfter = async (index: number) => {
    snapshotter.applied(index, confState);
    await snapshotter.idle();
    return seen.filter((each) => each === "file").length;
  };
  assert.equal(await filesAfter(10), 1);
  clock.advance(4_999);
  assert.equal(await filesAfter(15), 1);
  assert.equal(await filesAfter(59), 1);
  assert.equal(await filesAfter(60), 2);
  clock.advance(10_000);
  assert.equal(await filesAfter(15), 2);
  clock.advance(1);
  assert.equal(await filesAfter(15), 3);
});

test("a snapshot is due at half of replayBytesMax, and a slow v2 tree postpones it only until replayBytesMax is reached", async () => {
  const replayBytesMax = 1_000_000;
  const { seen, snapshotter, clock } = fixture(async () => {}, noTree, { workedMs: 100, replayBytesMax });
  const filesAfter = async (bytes: number) => {
    snapshotter.countBytes(bytes);
    snapshotter.applied(10, confState);
    await snapshotter.idle();
    return seen.filter((each) => each === "file").length;
  };
  assert.equal(await filesAfter(0), 1);

  assert.equal(await filesAfter(replayBytesMax - 1), 1);
  assert.equal(await filesAfter(1), 2);

  clock.advance(60_000);
  assert.equal(await filesAfter(replayBytesMax / 2 - 1), 2);
  assert.equal(await filesAfter(1), 3);
});

test("quick snapshots of a small v2 tree are postponed only after several of them have added up to a significant time", async () => {
  const { seen, snapshotter, clock } = fixture(async () => {}, noTree, { workedMs: 7 });
  const filesAfter = async (count: number) => {
    for (let n = 0; n < count; n++) {
      snapshotter.applied(15, confState);
      await snapshotter.idle();
    }
    return seen.filter((each) => each === "file").length;
  };
  assert.equal(await filesAfter(20), 8);
  clock.advance(700);
  assert.equal(await filesAfter(20), 9);
});

test("no snapshot is taken if the backend commit fails, so the log keeps the entries", async () => {
  const { seen, snapshotter, raftLog } = fixture(() => Promise.reject(new Error("no space left")));
  snapshotter.applied(10, confState);
  await snapshotter.idle();
  assert.deepEqual([...new Set(seen)], ["fatal: no space left"]);
  assert.equal(raftLog.firstIndex(), 1);
});

test("an aborted snapshot leaves no file and no WAL record, and does not compact the log", async () => {
  let pause = () => {};
  async function* slowTree(afterPause: () => void): AsyncGenerator<Uint8Array> {
    yield new Uint8Array(1);
    await new Promise<void>((resolve) => {
      pause = resolve;
    });
    afterPause();
    yield new Uint8Array(1);
  }
  const { seen, snapshotter, raftLog } = fixture(async () => {}, slowTree);
  snapshotter.applied(10, confState);
  for (let hop = 0; hop < 20; hop++) await undefined;
  const ended = snapshotter.giveUp();
  pause();
  await ended;
  assert.deepEqual(seen, ["committed", "closed"]);
  assert.equal(raftLog.firstIndex(), 1);
});

test("an entry or an installation that completes during a shutdown starts no snapshot", async () => {
  const { seen, snapshotter } = fixture(async () => {});
  await snapshotter.stop();

  snapshotter.applied(10, confState);
  snapshotter.installed(10, confState());
  await snapshotter.idle();
  assert.deepEqual(seen, []);
});

test("no snapshot is taken while the log is replayed over a store that is ahead of it", async () => {
  const { seen, snapshotter } = fixture(async () => {});
  snapshotter.applied(9, confState);
  await snapshotter.idle();
  assert.deepEqual(seen, []);
});

test("200 MiB of entries trigger a snapshot before snapshotCount is reached", async () => {
  const { seen, snapshotter } = fixture(async () => {});
  snapshotter.installed(8, confState());
  await snapshotter.idle();
  for (const isDue of [false, true]) {
    snapshotter.countBytes(100 * 1024 * 1024);
    snapshotter.applied(10, confState);
    assert.equal(snapshotter.isRunning, isDue);
  }
  await snapshotter.idle();
  assert.ok(seen.includes("recorded"));
});

test("old snapshot files are pruned with a snapshot, at most every 30 seconds", async () => {
  const { seen, snapshotter, clock, reading } = fixture(async () => {}, noTree, { maxSnapshots: 2 });
  const prunes: boolean[] = [];
  for (const afterMs of [0, 29_999, 1]) {
    clock.advance(afterMs);
    reading.index = 8 + prunes.length;
    snapshotter.installed(5, confState());
    await snapshotter.idle();
    assert.deepEqual(seen.splice(0), ["file", "closed"]);

    snapshotter.applied(10, confState);
    await snapshotter.idle();
    prunes.push(seen.splice(0).includes("pruned"));
  }
  assert.deepEqual(prunes, [true, false, true]);
});

test("a v2 tree of more than 512 MiB is omitted from the snapshot file, with a warning", async () => {
  const mebibyte = new Uint8Array(2 ** 20);
  for (const extraBytes of [0, 1]) {
    async function* tree(afterPause: () => void) {
      for (let count = 0; count < 512; count++) yield mebibyte;
      afterPause();
      yield new Uint8Array(extraBytes);
    }
    const { seen, snapshotter, log } = fixture(async () => {}, tree);
    snapshotter.applied(10, confState);
    await snapshotter.idle();

    const warning = [
      "warn: omitted the v2 store from a snapshot file because it is too large",
      { "snapshot-index": 10, "max-size-bytes": 512 * 2 ** 20 },
    ];
    assert.deepEqual(log.take(/^warn/), extraBytes > 0 ? [warning] : []);
    assert.deepEqual(seen, ["committed", "file", "closed", "recorded", "released"]);
  }
});

test("one snapshot runs at a time, and giving up does not affect the next one", async () => {
  async function* tree(afterPause: () => void) {
    afterPause();
    yield noBytes;
  }
  const { seen, snapshotter } = fixture(async () => {}, tree);
  await snapshotter.giveUp();
  snapshotter.applied(10, confState);
  snapshotter.applied(10, confState);
  await snapshotter.idle();

  assert.deepEqual(seen, ["committed", "file", "closed", "recorded", "released"]);
});

test("a snapshot at an index that the log lacks, or that has a snapshot already, is fatal", async () => {
  const beyond = fixture(async () => {});
  beyond.reading.index = 11;
  const outdated = fixture(async () => {});
  outdated.raftLog.createSnapshot(10, { confState: confState(), data: noBytes });

  for (const { snapshotter, seen, reading } of [beyond, outdated]) {
    snapshotter.applied(10, confState);
    await snapshotter.idle();

    assert.match(seen.at(-1)!, new RegExp(`^fatal: snapshot at applied index ${reading.index} failed: \\w`));
  }
});

test("the log is compacted if that removes at least one entry", async () => {
  for (const compactedIndex of [8, 9]) {
    const { snapshotter, raftLog, log } = fixture(async () => {});
    raftLog.compact(compactedIndex);

    snapshotter.applied(10, confState);
    await snapshotter.idle();

    assert.equal(log.take(/compacted Raft logs/).length, 9 - compactedIndex);
  }
});

test("the file of an installed snapshot is written after the running snapshot, and counts as running", async () => {
  const { seen, snapshotter } = fixture(async () => {});

  snapshotter.applied(10, confState);
  const first = snapshotter.idle();
  snapshotter.installed(10, confState());
  await first;
  assert.equal(snapshotter.isRunning, true);

  await snapshotter.idle();
  assert.deepEqual(seen, ["committed", "file", "closed", "recorded", "released", "file", "closed"]);
  assert.equal(snapshotter.isRunning, false);
});

test("the duration of a snapshot is recorded in seconds", async (t) => {
  const { snapshotter, clock, durationSeconds } = fixture(async (): Promise<void> => clock.advance(250));
  const observe = t.mock.method(durationSeconds, "observe");
  clock.advance(7_000);

  snapshotter.applied(10, confState);
  await snapshotter.idle();

  assert.deepEqual(observe.mock.calls.at(-1)?.arguments, [0.25]);
});

test("a full store gets a snapshot after 16 MiB of entries, so that a defragmentation can take the WAL's space", async () => {
  for (const [mebibytes, isStoreFull, isTaken] of [
    [16, true, true],
    [15, true, false],
    [16, false, false],
  ] as const) {
    const { snapshotter, raftLog } = fixture(async () => {}, noTree, { isStoreFull });
    raftLog.append([{ term: 1, index: 11, type: EntryType.normal, data: noBytes }]);
    snapshotter.applied(10, confState);
    await snapshotter.idle();

    snapshotter.countBytes(mebibytes * 1024 * 1024);
    snapshotter.applied(11, confState);
    assert.equal(snapshotter.isRunning, isTaken);
    await snapshotter.giveUp();
  }
});
