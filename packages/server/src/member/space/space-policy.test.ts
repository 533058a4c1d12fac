import assert from "node:assert/strict";
import { test } from "node:test";
import { decideSpace, type SpaceDecision, type SpaceFigures } from "./space-policy.ts";

type Sizes = Partial<Record<"keys" | "history" | "sparse" | "free" | "pinned" | "reused" | "disk" | "wal", number>>;

const mebibyte = 2 ** 20;

/** Returns the decision for a store with a quota of 1,000 MiB. The sizes are in MiB. */
function decisionFor(sizes: Sizes, state: Partial<SpaceFigures> = {}): SpaceDecision {
  const { keys = 0, history = 0, sparse = 0, free = 0, pinned = 0, reused = 0, disk = 10_000, wal = 0 } = sizes;
  return decideSpace({
    quotaBytes: 1_000 * mebibyte,
    usedBytes: (keys + history + sparse) * mebibyte,
    sparseBytes: sparse * mebibyte,
    historyBytes: history * mebibyte,
    fileBytes: (keys + history + sparse + free + pinned) * mebibyte,
    freePageBytes: (free + pinned) * mebibyte,
    pinnedBytes: pinned * mebibyte,
    reusedBytes: reused * mebibyte,
    freeDiskBytes: disk * mebibyte,
    spareWalBytes: wal * mebibyte,
    goStore: undefined,
    isRead: pinned > 0,
    isCompacting: false,
    isDefragmenting: false,
    isAlarmed: false,
    isLeader: true,
    mayCompact: true,
    mayDefragment: true,
    ...state,
  });
}

function decide(sizes: Sizes, state?: Partial<SpaceFigures>): string {
  const { action, cause } = decisionFor(sizes, state);
  const details = action.kind === "defragment" ? [action.urgency, action.obstacle ?? []].flat() : [];
  return `${[action.kind, ...details].join(" ")}: ${cause}`;
}

/** Returns the state beside a Go member whose store has these sizes in MiB. */
function besideGo(current: number, history: number, holes: number): Partial<SpaceFigures> {
  const [currentBytes, historyBytes, holeBytesMax] = [current, history, holes].map((size) => size * mebibyte);
  return { goStore: { currentBytes: currentBytes!, historyBytes: historyBytes!, holeBytesMax: holeBytesMax! } };
}

const cases: [situation: string, sizes: Sizes, outcome: string, state?: Partial<SpaceFigures>][] = [
  ["a small store", { keys: 100, history: 100 }, "nothing: none"],
  ["current keys at the quota", { keys: 990, sparse: 10 }, "nothing: keys"],
  ["history at the mark", { keys: 300, history: 450 }, "compact: history"],
  ["such history without the flag", { keys: 300, history: 450 }, "nothing: history", { mayCompact: false }],
  ["a compaction at the mark", { keys: 750 }, "hurry: history", { isCompacting: true }],

  ["holes at the mark", { keys: 300, history: 200, sparse: 250 }, "defragment soon: sparse"],
  ["those without early compaction", { keys: 300, sparse: 450 }, "defragment soon: sparse", { mayCompact: false }],
  [
    "those without defragmentation",
    { keys: 300, history: 250, sparse: 250 },
    "compact: sparse",
    { mayDefragment: false },
  ],
  ["those under a reader", { keys: 300, history: 250, sparse: 250, pinned: 5 }, "defragment soon snapshot: sparse"],
  ["few holes at the mark", { keys: 300, history: 350, sparse: 100 }, "compact: history"],
  ["few holes near the quota", { keys: 850, sparse: 50 }, "defragment now: keys"],
  ["history that does not fit without the holes either", { keys: 300, history: 460, sparse: 150 }, "compact: history"],
  ["holes at the quota", { keys: 300, sparse: 700 }, "defragment now: sparse", { isCompacting: true }],
  ["those on a short disk", { keys: 300, sparse: 700, disk: 300 }, "defragment now disk: sparse"],
  ["those with spare WAL segments", { keys: 300, sparse: 700, disk: 300, wal: 200 }, "defragment now: sparse"],

  ["history that fits a Go member", { keys: 100, history: 200 }, "nothing: none", besideGo(100, 200, 300)],
  ["history that does not fit its holes", { keys: 100, history: 400 }, "compact: history", besideGo(100, 400, 300)],
  ["history that fits only compressed", { keys: 50, history: 300 }, "compact: none", besideGo(100, 700, 0)],
  ["little history beside many keys", { keys: 400, history: 40 }, "nothing: none", besideGo(400, 40, 1_200)],

  ["a third of the file is free", { keys: 100, free: 50 }, "defragment routine: free"],
  ["less is free", { keys: 100, free: 49 }, "nothing: none"],
  ["less than 4 MiB is free", { keys: 1, free: 3 }, "nothing: none"],
  ["a third of the file is holes", { keys: 100, sparse: 50 }, "defragment routine: sparse"],
  ["steady writes with half-full pages", { keys: 100, sparse: 100, free: 100, reused: 100 }, "nothing: none"],
  ["steady writes with emptier pages", { keys: 100, sparse: 300, reused: 10 }, "defragment routine: sparse"],
  ["steady writes on a short disk", { keys: 100, free: 100, reused: 100, disk: 400 }, "defragment routine: free"],
  [
    "free pages that need the spare WAL",
    { keys: 100, free: 100, disk: 200, wal: 200 },
    "defragment routine disk: free",
  ],

  ["a reader on a large disk", { keys: 400, pinned: 2_000 }, "defragment routine snapshot: free"],
  ["a reader that takes the room for a copy", { keys: 400, pinned: 600, disk: 500 }, "refuse: reader"],
  ["the same file after the reader", { keys: 400, free: 600, disk: 500 }, "defragment routine disk: free"],
  ["that file on a nearly full disk", { keys: 100, free: 900, disk: 100, wal: 200 }, "defragment now: disk"],
  ["a reader that would fill the disk", { keys: 100, pinned: 10, disk: 31 }, "endReader: none"],
  ["a reader that pins nothing on that disk", { keys: 100, disk: 31 }, "nothing: none", { isRead: true }],
];

for (const [situation, sizes, outcome, state] of cases)
  test(`${situation}: ${outcome}`, () => assert.equal(decide(sizes, state), outcome));

test("a routine defragmentation must return a 64th of the quota, but from 256 KiB to 4 MiB", () => {
  for (const [quota, free] of [
    [Number.POSITIVE_INFINITY, 4],
    [64, 1],
    [1, 1 / 4],
  ] as const) {
    const state = { quotaBytes: quota * mebibyte };
    assert.equal(decide({ free }, state), "defragment routine: free");
    assert.equal(decide({ free: free - 1 / mebibyte }, state), "nothing: none");
  }
});

test("a defragmentation needs room for the records and a reserve, and less of both while writes are refused", () => {
  const needed = (keys: number, isAlarmed: boolean) =>
    Math.round(decisionFor({ keys, sparse: 50, free: 50 }, { isAlarmed }).neededDiskBytes / mebibyte);

  assert.deepEqual([needed(10, false), needed(10, true)], [11 + 42, 10 + 42]);
  assert.deepEqual([needed(400, false), needed(400, true)], [440 + 128, 400 + 100]);
});

test("compaction waits only for a reader that has grown the file to the quota, on a disk without room for a copy", () => {
  const holds = (sizes: Sizes) => decisionFor({ keys: 400, history: 300, ...sizes }).holdsCompaction;

  assert.equal(holds({ pinned: 300, disk: 500 }), true);
  assert.equal(holds({ pinned: 299, disk: 500 }), false);
  assert.equal(holds({ pinned: 300, disk: 1_000 }), false);
  assert.equal(holds({ free: 300, disk: 100 }), false);
});

test("the copy of a running defragmentation does not make free pages count against the quota", () => {
  const counts = (disk: number, isDefragmenting: boolean) =>
    decisionFor({ keys: 40, free: 900, disk }, { isDefragmenting }).countsFreePages;

  assert.deepEqual([counts(100, false), counts(100, true), counts(80, true)], [true, false, true]);
});
