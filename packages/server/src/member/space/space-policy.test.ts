import assert from "node:assert/strict";
import { test } from "node:test";
import { decideSpace, type SpaceFigures } from "./space-policy.ts";

type Sizes = Partial<Record<"keys" | "history" | "sparse" | "free" | "pinned" | "reused" | "disk" | "wal", number>>;

const mebibyte = 2 ** 20;

/** Returns the action and the cause for a store with a quota of 1,000 MiB. The sizes are in MiB. */
function decide(sizes: Sizes, state: Partial<SpaceFigures> = {}): string {
  const { keys = 0, history = 0, sparse = 0, free = 0, pinned = 0, reused = 0, disk = 10_000, wal = 0 } = sizes;
  const { action, cause } = decideSpace({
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
    isRead: pinned > 0,
    isCompacting: false,
    isDefragmenting: false,
    isAlarmed: false,
    isLeader: true,
    mayCompact: true,
    mayDefragment: true,
    ...state,
  });

  const details = action.kind === "defragment" ? [action.urgency, action.obstacle ?? []].flat() : [];
  return `${[action.kind, ...details].join(" ")}: ${cause}`;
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
