/**
 * The one decision on the space of a store: a pure function from its figures to an action, and to the cause that the
 * log and `doctor` print. The other files of this folder measure the figures, and carry the action out.
 *
 * The promise, with `--early-compaction`: while the current keys need less than half of the quota once defragmented,
 * and the disk has the size that docs/space.md asks for, writes resume without an operator.
 */
import type { BoltSizes } from "../../state/mvcc/index.ts";
import { fullShare } from "../requests/backend-quota.ts";
import { excessShare, marks } from "./history-excess.ts";
import { warningShare } from "./quota-warning.ts";

/** The sizes and the state of one store. Sizes are in bytes. */
export interface SpaceFigures {
  /** Infinity if there is no quota. */
  readonly quotaBytes: number;
  /** The pages in use and the staged writes, as the quota counts them. The next two figures are parts of this. */
  readonly usedBytes: number;
  /** The holes that compactions have left in those pages. */
  readonly sparseBytes: number;
  readonly historyBytes: number;
  readonly fileBytes: number;
  /** The free pages in the file. The next two figures are parts of this. */
  readonly freePageBytes: number;
  /** The growth of the file because an open reader keeps freed pages from being reused. */
  readonly pinnedBytes: number;
  /** The free pages that steady writes will need again. */
  readonly reusedBytes: number;
  /** The free disk space after the staged writes; Infinity if it is unknown. */
  readonly freeDiskBytes: number;
  /** The WAL segments that a restart does not need. */
  readonly spareWalBytes: number;
  /** The estimated store of a member that runs Go etcd, if the cluster has one. */
  readonly goStore: BoltSizes | undefined;

  readonly isRead: boolean;
  readonly isCompacting: boolean;
  readonly isDefragmenting: boolean;
  /** Whether any member has raised NOSPACE. */
  readonly isAlarmed: boolean;
  readonly isLeader: boolean;
  readonly mayCompact: boolean;
  readonly mayDefragment: boolean;
}

/**
 * The largest removable part of a store, or `keys` if there is none. `mixed` means that no part stands out, and `none`
 * that the store is less than half full.
 */
export type SpaceCause = "reader" | "disk" | "sparse" | "free" | "history" | "keys" | "mixed" | "none";

/** A `routine` defragmentation can wait. `soon` waits only for a peer's turn, and `now` not even for that. */
export type Urgency = "routine" | "soon" | "now";

/** The reason why the member itself cannot begin a defragmentation. */
export type LocalObstacle = "snapshot" | "disk";

/** The next step. `share` is the fraction of the history to discard. */
export type SpaceAction =
  | { readonly kind: "endReader" | "refuse" | "hurry" | "nothing" }
  | { readonly kind: "compact"; readonly share: number; readonly usedBytes: number }
  | { readonly kind: "defragment"; readonly urgency: Urgency; readonly obstacle: LocalObstacle | undefined };

/** The action for a store, its cause, and how its quota is counted. */
export interface SpaceDecision {
  readonly action: SpaceAction;
  readonly cause: SpaceCause;
  /** Whether the whole file counts against the quota, so that writes stop before the disk is full. */
  readonly countsFreePages: boolean;
  /** Whether compaction must wait for a reader, because each page that it changes would grow the file. */
  readonly holdsCompaction: boolean;
  /** The free disk space that a defragmentation needs. */
  readonly neededDiskBytes: number;
}

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;
/** Below this free disk space, the free pages of a large file count against the quota even without a reader. */
const lowDiskBytes = 128 * mebibyte;
/** Below this free disk space, a reader that makes the file grow is ended. A commit fails at half of it. */
const readerFloorBytes = 32 * mebibyte;
/** The most that a defragmentation needs beyond its copy: the floor at which it is aborted, and room for the WAL. */
const reserveBytesMax = { writing: 128 * mebibyte, alarmed: 100 * mebibyte } as const;
const pinnedBytesMin = mebibyte;
/** The fraction of the quota from which writes are about to be refused. */
const criticalShare = 0.9;
/** The fractions of the quota that a defragmentation must return: as an early compaction does, or less at the end. */
const gainShares = { soon: marks.store.start - marks.store.target, now: 0.05 } as const;

/** The most of the quota that a Go member's keys are assumed to take with their holes, so that some history remains. */
const goKeysShareMax = 0.85;

/** The figures, and the facts that several rules derive from them. */
type Situation = ReturnType<typeof assess>;
type Use = Pick<SpaceFigures, "usedBytes" | "historyBytes">;

/** The rules in order. The first that returns an action wins. */
const rules: readonly ((situation: Situation) => SpaceAction | false)[] = [
  // A reader would fill the disk, which stops the member.
  (s) => s.isPinned && s.freeDiskBytes < readerFloorBytes && { kind: "endReader" },
  // A reader has grown the file to the quota, and would now take the room for a defragmentation.
  (s) => s.mustNotGrow && { kind: "refuse" },
  // Only a defragmentation can make room. It lets a running compaction finish first.
  (s) => s.isFull && s.isRepackable && !s.isRead && defragment(s, "now"),
  // Writes wait for the running compaction, or soon will.
  (s) => s.isCompacting && (s.isFull || s.isAlarmed || (s.mayCompact && s.isAnyHigh)) && { kind: "hurry" },
  // The history may not fit into a Go member, which keeps the holes that this member removes.
  (s) => s.mayCompact && compact(s, s.go),
  // The history does not fit, even without the holes that a defragmentation is about to remove.
  (s) => s.mayCompact && compact(s, { ...s, usedBytes: s.usedBytes - (s.isRepackable ? s.sparseBytes : 0) }),
  // Holes or counted free pages bring the store near its quota.
  (s) => s.isWasteful && s.mayDefragment && !s.isCompacting && defragment(s, s.isCritical ? "now" : "soon"),
  // A third of the file is not needed.
  (s) => s.isOversized && s.mayDefragment && defragment(s, "routine"),
];

/** Returns what to do about a store now, and why it is as large as it is. */
export function decideSpace(figures: SpaceFigures): SpaceDecision {
  const situation = assess(figures);
  let action: SpaceAction | false = false;
  for (const rule of rules) action ||= rule(situation);

  return {
    action: action || { kind: "nothing" },
    cause: causeOf(situation),
    countsFreePages: situation.countsFreePages,
    holdsCompaction: situation.mustNotGrow,
    neededDiskBytes: situation.neededDiskBytes,
  };
}

/**
 * Returns whether free pages, and not its records, explain why a store has reached its quota. A reader or a nearly full
 * disk makes them count. The figures show this until a defragmentation, also after a restart.
 */
export function isFullOfFreePages({ quotaBytes, usedBytes, fileBytes, freePageBytes }: SpaceFigures): boolean {
  return usedBytes < fullShare * quotaBytes && fileBytes > quotaBytes / 2 && freePageBytes >= pinnedBytesMin;
}

/** Returns the part of a store's used bytes that stands out. */
export function largestPart(parts: Pick<SpaceFigures, "usedBytes" | "sparseBytes" | "historyBytes">): SpaceCause {
  const { usedBytes, sparseBytes, historyBytes } = parts;
  if (sparseBytes >= usedBytes / 5 && sparseBytes >= historyBytes) return "sparse";
  if (historyBytes >= usedBytes / 3) return "history";
  return historyBytes < usedBytes / 10 ? "keys" : "mixed";
}

function assess(figures: SpaceFigures) {
  const { quotaBytes, usedBytes, sparseBytes, fileBytes, freePageBytes, freeDiskBytes, isRead } = figures;
  const copyBytes = Math.max(0, fileBytes - freePageBytes - sparseBytes);
  const reserveBytes = Math.min(reserveBytesMax[figures.isAlarmed ? "alarmed" : "writing"], 32 * mebibyte + copyBytes);
  // The store grows during the copy, unless writes are refused.
  const neededDiskBytes = Math.ceil((figures.isAlarmed ? 1 : 1.1) * copyBytes) + reserveBytes;

  const isPinned = figures.pinnedBytes >= pinnedBytesMin;
  const crowdsDisk = isPinned && freeDiskBytes < Math.max(neededDiskBytes, 1.5 * lowDiskBytes);
  // A running defragmentation returns the space of its copy, whether it succeeds or not.
  const isDiskLow = freeDiskBytes + (figures.isDefragmenting ? copyBytes : 0) < lowDiskBytes;
  const countsFreePages = fileBytes > quotaBytes / 2 && (crowdsDisk || isDiskLow);
  const countedBytes = usedBytes + (countsFreePages ? freePageBytes : 0);
  const mustNotGrow = crowdsDisk && countedBytes >= quotaBytes;

  const isHigh = countedBytes >= marks.store.start * quotaBytes;
  const isCritical = countedBytes >= criticalShare * quotaBytes;
  const isFull = countedBytes >= fullShare * quotaBytes;
  const gainBytes = countedBytes - usedBytes + sparseBytes;
  const isWasteful = isHigh && gainBytes >= (isCritical ? gainShares.now : gainShares.soon) * quotaBytes;

  // Old WAL segments only spare a returning member a snapshot, so they give way if writes depend on it.
  const fits = freeDiskBytes + (isWasteful ? figures.spareWalBytes : 0) >= neededDiskBytes;
  const mayBegin = figures.mayDefragment && fits && !(isRead && isCritical);
  const isRepackable = isWasteful && (figures.isDefragmenting || mayBegin);

  const go = goUseOf(figures);
  const isAnyHigh = isHigh || go.usedBytes >= marks.store.start * quotaBytes;

  const disk = { neededDiskBytes, fits, isPinned, mustNotGrow, countsFreePages };
  const quota = { countedBytes, isHigh, isCritical, isFull, isWasteful, isRepackable, go, isAnyHigh };
  return { ...figures, ...disk, ...quota, isOversized: isOversized(figures, copyBytes) };
}

function goUseOf({ goStore, quotaBytes }: SpaceFigures): Use {
  const { currentBytes = 0, historyBytes = 0, holeBytesMax = 0 } = goStore ?? {};
  const keyBytes = Math.max(currentBytes, Math.min(currentBytes + holeBytesMax, goKeysShareMax * quotaBytes));
  return { usedBytes: keyBytes + historyBytes, historyBytes };
}

function isOversized(figures: SpaceFigures, copyBytes: number): boolean {
  const { quotaBytes, fileBytes, sparseBytes, reusedBytes, freeDiskBytes } = figures;

  // Steady writes need their free pages again, and leave older pages about half full. Near the quota they get neither,
  // because etcd's alerts compare the quota with the file.
  const hasRoom = fileBytes < warningShare * quotaBytes && freeDiskBytes >= fileBytes + 2 * lowDiskBytes;
  const neededBytes = copyBytes + (reusedBytes > 0 && hasRoom ? reusedBytes + Math.min(sparseBytes, copyBytes) : 0);

  // Copy-on-write keeps some pages free in any store.
  const gainBytesMin = Math.min(4 * mebibyte, Math.max(256 * kibibyte, quotaBytes / 64));
  return fileBytes - neededBytes >= Math.max(gainBytesMin, neededBytes / 2);
}

function compact({ quotaBytes, isLeader }: Situation, { usedBytes, historyBytes }: Use): SpaceAction | false {
  if (usedBytes < marks.store.start * quotaBytes) return false;

  const share = excessShare({ resource: "store", limitBytes: quotaBytes, usedBytes, historyBytes }, { isLeader });
  return share > 0 && { kind: "compact", share, usedBytes };
}

function defragment({ isRead, fits }: Situation, urgency: Urgency): SpaceAction {
  const diskObstacle = fits ? undefined : "disk";
  return { kind: "defragment", urgency, obstacle: isRead ? "snapshot" : diskObstacle };
}

function causeOf(situation: Situation): SpaceCause {
  const { countedBytes, usedBytes, quotaBytes, freePageBytes, sparseBytes, isPinned, isHigh } = situation;
  if (isHigh && countedBytes - usedBytes >= gainShares.now * quotaBytes) return isPinned ? "reader" : "disk";
  if (!isHigh && situation.isOversized) return freePageBytes >= sparseBytes ? "free" : "sparse";
  if (countedBytes < quotaBytes / 2) return "none";

  // History leaves the key index before its records are deleted.
  const part = largestPart(situation);
  return situation.isCompacting && part !== "sparse" ? "history" : part;
}
