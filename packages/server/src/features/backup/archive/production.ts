/**
 * The decisions about which timeline of an archive is production's (ADR 0042). The newest production record names it,
 * and nothing else does. Everything here is a pure function of the records and the timelines' ends.
 */
import { addressHash, formatId, sharesAddress } from "../../../state/membership/index.ts";
import type { TimelineReason } from "./heartbeat.ts";

/** A log index in each of some timelines, by path. */
export type Ends = Readonly<Record<string, number>>;

/** Where a cluster runs. Heartbeats before release 2.0 have only the `addressHash` of their uploader's URLs. */
export interface Place {
  readonly peerUrls: readonly string[];
  readonly host?: string | undefined;
  readonly urlsHash?: string | undefined;
}

/** The decision that a timeline is production's. */
export interface ProductionRecord {
  /** A higher number is a later decision. It is 0 for one that an archive without records only implies. */
  readonly number: number;
  readonly timeline: string;
  readonly peerUrls: readonly string[];
  readonly revision: number;
  readonly origin: TimelineReason | "set-default" | "return" | "renewal";
  /** The ends up to which the default has the writes of other timelines, or a person has given them up. */
  readonly settled: Ends;
  /** The timelines that were open questions for an earlier default, and stay so for this one. */
  readonly open: readonly string[];
}

/** The facts that a timeline's own objects show. Times are Unix milliseconds. */
export interface TimelineFacts {
  readonly path: string;
  readonly parent: { readonly timeline: string; readonly index: number } | undefined;
  readonly reason: TimelineReason | undefined;
  readonly place: Place;
  readonly end: { readonly index: number; readonly revision: number };
  /** The last entry that may be a client's write. Its index is 0 if there is none. */
  readonly lastWrite: { readonly index: number; readonly timeMs: number };
  readonly hasSnapshot: boolean;
  /** Whether its cluster was bootstrapped without data. */
  readonly beganEmpty: boolean;
  readonly startMs: number;
  /** The last time at which its cluster is known to have run, and the last at which it may have. */
  readonly ranMs: number;
  readonly mayHaveRunMs: number;
  /** Whether its last heartbeat reports a graceful shutdown. */
  readonly isStopped: boolean;
  /** The number of the last record that its cluster has held; 0 if there was none. */
  readonly heldNumber: number;
}

/** The facts that the records add to a timeline. */
export interface Standing {
  /** The record that names the timeline, if no record has a higher number. */
  readonly record: ProductionRecord | undefined;
  readonly wasProduction: boolean;
  /** Its settled end; undefined if no decision has concerned it. */
  readonly settledIndex: number | undefined;
}

/** A timeline, as the decisions see it. */
export type Line = TimelineFacts & Standing;

/** It is `undecided` if several records have the highest number, and one of them names it. */
export type TimelineStanding = "default" | "undecided" | "side branch" | "superseded";

/** The basis on which a cluster's timeline may replace production's. */
export interface Mandate {
  /** The ends that the command which began the timeline was shown, and has given up. */
  readonly givesUp?: Ends | undefined;
  /** The time of a promotion or a quorum recovery, which gives up earlier writes. */
  readonly givesUpMs?: number | undefined;
  /** The IDs of the clusters whose data it has replaced. */
  readonly replaces?: readonly string[] | undefined;
}

/** The number of settled ends that a record keeps of timelines that are not in its archive. */
const absentEndsMax = 256;
const loopbackPattern = /^unixs?:|\/\/(localhost|127\.[\d.]+|\[::1\]):/;

/** Returns a timeline's standing, given the newest records and the timelines that any record names. */
export function standingIn(path: string, newest: readonly ProductionRecord[], named: readonly string[]): Standing {
  const record = newest.find(({ timeline }) => timeline === path);
  const ends = newest.map(({ settled }) => settled[path]);
  const isSettled = record === undefined && ends.some((index) => index !== undefined);
  const settledIndex = isSettled ? Math.min(...ends.map((index) => index ?? 0)) : undefined;
  return { record, wasProduction: named.includes(path), settledIndex };
}

/** Returns the timelines that the newest records name. There is a default if that is exactly one. */
export function currentTimelines<One extends Line>(all: readonly One[]): One[] {
  return all.filter(({ record }) => record !== undefined);
}

/** Returns the word by which users know a timeline's standing. */
export function standingOf(one: Line, all: readonly Line[]): TimelineStanding {
  if (one.record !== undefined) return currentTimelines(all).length === 1 ? "default" : "undecided";
  return wasPassedOver(one) ? "superseded" : "side branch";
}

function wasPassedOver({ wasProduction, settledIndex }: Line): boolean {
  return wasProduction || settledIndex !== undefined;
}

/** Returns a timeline and its ancestors, as far as they are among `all`. */
export function ancestryOf<One extends TimelineFacts>(one: One, all: readonly One[]): One[] {
  const line = new Set([one]);
  for (const child of line) line.add(parentOf(child, all) ?? child);
  return [...line];
}

function parentOf<One extends TimelineFacts>({ parent }: One, all: readonly One[]): One | undefined {
  return all.find(({ path }) => path === parent?.timeline);
}

/** Returns whether a timeline began because another copy of its cluster had written to its parent. */
export function isSplit({ reason }: TimelineFacts): boolean {
  return reason === "divergence" || reason === "fork";
}

/** Such a timeline goes on with its parent's log, and so may report a write that the parent has. */
function continuesLog({ reason }: TimelineFacts): boolean {
  return reason === "key change" || reason === "forced";
}

/** Returns whether a timeline has a client's write that its parent lacks. */
export function hasOwnWrites(one: TimelineFacts, all: readonly TimelineFacts[]): boolean {
  const parent = continuesLog(one) ? parentOf(one, all) : undefined;
  return one.lastWrite.index > Math.min(parent?.end.index ?? 0, one.parent?.index ?? 0);
}

/** Returns whether a timeline has no data at all. */
export function isBlank({ beganEmpty, lastWrite }: TimelineFacts): boolean {
  return beganEmpty && lastWrite.index === 0;
}

/** Returns a timeline, and the ancestors back to the one with its last client's write. They all have the same data. */
export function sourcesOf<One extends TimelineFacts>(one: One, all: readonly One[]): One[] {
  const line = ancestryOf(one, all);
  const isSource = (child: One, at: number) => {
    const parent = line[at + 1];
    const index = child.parent?.index ?? 0;
    if (parent === undefined || hasOwnWrites(child, all) || index < parent.lastWrite.index) return true;
    // The child may come from another archive, which has more of its parent.
    return index > parent.end.index && !continuesLog(child);
  };
  return line.slice(0, line.findIndex(isSource) + 1);
}

/** Returns a text that is equal for two timelines only if they have the same uploaded writes. */
function contentOf(one: TimelineFacts, all: readonly TimelineFacts[]): string {
  const source = sourcesOf(one, all).at(-1) ?? one;
  const { parent, path } = source;
  return parent === undefined || hasOwnWrites(source, all) ? path : `${parent.timeline} ${parent.index}`;
}

/** Returns those peer URLs of `place` at which `other` runs too. A loopback URL counts only on the same host. */
function sharedUrls(place: Place, other: Place): string[] {
  const isSameHost = place.host === undefined || other.host === undefined || place.host === other.host;
  const isShared = (url: string) =>
    sharesAddress([url], other.peerUrls) || (other.urlsHash && other.urlsHash === formatId(addressHash([url])));
  return place.peerUrls.filter((url) => isShared(url) && (isSameHost || !loopbackPattern.test(url)));
}

/** Returns whether the cluster of a timeline has run at one of the addresses of `place`. */
export function ranAt(one: TimelineFacts, place: Place): boolean {
  return sharedUrls(place, one.place).length > 0;
}

/** Returns whether a timeline's cluster has shut down, or cannot run because `place` has all of its addresses. */
function hasLeft(one: TimelineFacts, place: Place): boolean {
  return one.isStopped || (ranAt(one, place) && sharedUrls(place, one.place).length >= one.place.peerUrls.length);
}

function hasUnsettledWrites(one: Line, all: readonly Line[]): boolean {
  return one.hasSnapshot && hasOwnWrites(one, all) && one.lastWrite.index > (one.settledIndex ?? 0);
}

/**
 * Returns the timelines with a client's write that `production` lacks, that nobody has given up, and that may be more
 * than a drill's. `askers` is the place of the members that ask.
 */
export function openQuestions<One extends Line>(
  production: Line,
  all: readonly One[],
  askers = production.place,
): One[] {
  const isOpen = (one: Line) =>
    one.wasProduction ||
    production.record?.open.includes(one.path) === true ||
    one.reason === "promotion" ||
    isSplit(one) ||
    (ranAt(one, askers) && (one.ranMs > production.ranMs || !ranAt(production, askers))) ||
    one.lastWrite.timeMs > production.mayHaveRunMs;

  // A change of the key answers no question.
  const isInherited = (one: Line) => {
    const first = ancestryOf(one, all).find(({ reason }) => reason !== "key change");
    return first !== undefined && first !== one && !wasPassedOver(first) && isOpen(first);
  };
  return all.filter(
    (one) => one.path !== production.path && hasUnsettledWrites(one, all) && (isOpen(one) || isInherited(one)),
  );
}

/** Returns the open questions for the cluster that writes `own` right now. */
export function questionsOfRunning<One extends Line>(own: One, all: readonly One[]): One[] {
  return openQuestions({ ...own, ranMs: Number.POSITIVE_INFINITY, mayHaveRunMs: Number.POSITIVE_INFINITY }, all);
}

/** Returns the ends of these timelines. */
export function endsOf(some: readonly TimelineFacts[]): Ends {
  return Object.fromEntries(some.map(({ path, end }) => [path, end.index]));
}

/** Returns the record that makes `own` production, and settles `ends` in addition to those that are settled already. */
export function recordFor(
  own: TimelineFacts,
  all: readonly Line[],
  { origin, ends = {} }: { readonly origin: ProductionRecord["origin"]; readonly ends?: Ends },
): ProductionRecord {
  const settled = new Map(currentTimelines(all).flatMap(({ record }) => Object.entries(record?.settled ?? {})));
  for (const { path, settledIndex } of all) if (settledIndex !== undefined) settled.set(path, settledIndex);
  for (const [path, index] of Object.entries(ends)) settled.set(path, Math.max(index, settled.get(path) ?? 0));
  settled.delete(own.path);

  const absent = [...settled.keys()].filter((path) => !all.some((one) => one.path === path));
  for (const path of absent.slice(0, -absentEndsMax)) settled.delete(path);

  const questions = currentTimelines(all).flatMap((holder) => openQuestions(holder, all));
  const open = questions.filter(({ path, lastWrite }) => lastWrite.index > (settled.get(path) ?? 0));
  return {
    number: 1 + Math.max(own.heldNumber, highestNumberIn(all)),
    timeline: own.path,
    peerUrls: own.place.peerUrls,
    revision: own.end.revision,
    origin,
    settled: Object.fromEntries(settled),
    open: open.map(({ path }) => path).filter((path) => path !== own.path),
  };
}

function highestNumberIn(all: readonly Line[]): number {
  return all.reduce((highest, { record, heldNumber }) => Math.max(highest, record?.number ?? 0, heldNumber), 0);
}

/** Returns the ends up to which the cluster of `own` has the writes of other timelines, or has given them up. */
function endsCoveredBy(own: TimelineFacts, all: readonly Line[], { givesUp, givesUpMs = -1 }: Mandate): Ends {
  const isReplaced = (one: Line) =>
    Math.max(one.startMs, one.lastWrite.timeMs) <= givesUpMs &&
    (one.record !== undefined || one.path === own.parent?.timeline || ranAt(one, own.place));
  const ends = { ...givesUp, ...endsOf(all.filter(isReplaced)) };

  for (const child of ancestryOf(own, all)) {
    const { parent } = child;
    if (parent === undefined || isSplit(child)) break;
    ends[parent.timeline] = Math.max(parent.index, ends[parent.timeline] ?? 0);
  }
  return ends;
}

/** Returns whether `own` could replace `other` without losing a write that nobody has given up. */
export function covers(own: TimelineFacts, other: Line, { all, mandate }: { all: readonly Line[]; mandate: Mandate }) {
  const atStart = { ...own, lastWrite: { index: 0, timeMs: 0 } };
  const isBranch = own.parent !== undefined && !isSplit(own);
  return (
    isBlank(other) ||
    other.lastWrite.index <= (endsCoveredBy(own, all, mandate)[other.path] ?? -1) ||
    (isBranch && contentOf(other, all) === contentOf(atStart, all))
  );
}

/** The view of a running cluster. `own.place` is where it runs now. */
export interface Claim {
  readonly own: Line;
  readonly all: readonly Line[];
  readonly mandate: Mandate;
  /** Whether it runs at other URLs than its member list has. It may then be a clone, and keeps the recorded ones. */
  readonly hasMoved?: boolean;
  /** Returns whether this cluster has watched a timeline for long enough without a heartbeat. */
  isSilent(one: Line): boolean;
}

/** Returns the record that a running cluster writes now, if any; `pending` if it does once production has stopped. */
export function nextRecord({ own, all, mandate, hasMoved, isSilent }: Claim): ProductionRecord | "pending" | undefined {
  const others = all.filter(({ path }) => path !== own.path);
  const holders = currentTimelines(others);
  const isLost = own.heldNumber > Math.max(own.record?.number ?? 0, highestNumberIn(others));
  if (isLost || (own.record !== undefined && holders.length === 0)) {
    const isAtRecorded = hasMoved === true || `${own.record?.peerUrls}` === `${own.place.peerUrls}`;
    const isCurrent = !isLost && own.record?.number !== 0 && isAtRecorded;
    return isCurrent ? undefined : recordFor(own, all, { origin: "renewal" });
  }
  if (wasPassedOver(own) || own.record !== undefined) return undefined;

  // Without a record, any other timeline with data may be production's.
  const rivals = holders.length > 0 ? holders : others.filter((one) => !isBlank(one));
  if (!rivals.every((one) => covers(own, one, { all, mandate }))) return undefined;

  const isContinued = (one: Line) =>
    own.reason === "key change" && own.parent?.timeline === one.path && ranAt(one, { peerUrls: own.place.peerUrls });
  // Two clusters that have run at the same time only have the same URLs, as in two Kubernetes clusters.
  const isAtAddress = (one: Line) => ranAt(asRecorded(one), own.place) && one.ranMs <= own.startMs + 1_000;
  const takesPlace = (one: Line) =>
    (own.reason === "promotion" && hasMoved !== true) ||
    ((own.reason === "restore" || own.reason === "forced") &&
      (isAtAddress(one) || mandate.replaces?.includes(clusterOf(one)) === true));
  // A copy from this archive is not its first timeline with data.
  const isFirst = rivals.every((one) => isBlank(one) && parentOf(own, all) === undefined);
  if (!isFirst && !rivals.some((one) => isContinued(one) || takesPlace(one))) return undefined;
  if (!rivals.every((one) => isContinued(one) || one.isStopped || isSilent(one))) return "pending";

  const ends = { ...endsOf(rivals), ...endsCoveredBy(own, all, mandate) };
  return recordFor(own, all, { origin: own.reason ?? "bootstrap", ends });
}

/** Returns a timeline without the addresses that only its heartbeat has, which may be a clone's. */
function asRecorded(one: Line): Line {
  return one.record?.peerUrls.length ? { ...one, place: { ...one.place, peerUrls: one.record.peerUrls } } : one;
}

/** Returns the hexadecimal ID of the cluster that writes a timeline. */
export function clusterOf({ path }: Pick<TimelineFacts, "path">): string {
  return path.slice(0, path.indexOf("/"));
}

/** A stopped member's data. `path` is undefined if it was restored, and has not begun its timeline yet. */
export interface StoredData extends Mandate, Pick<TimelineFacts, "parent" | "reason"> {
  readonly path: string | undefined;
  readonly peerUrls: readonly string[];
  /** Whether the data was made for other URLs, so that any production at these has replaced it. */
  readonly hasMoved?: boolean;
  readonly nowMs: number;
}

/** A timeline that has run at the addresses of some data, after that data. */
export interface Succession<One> {
  readonly successor: One;
  /** Whether the data must wait for a choice. If not, it may go on at a higher revision. */
  readonly differs: boolean;
  /** The record with which the data goes on, if it needs one. */
  readonly record: ProductionRecord | undefined;
}

/** Returns the timeline that has taken the place of a stopped member's data; undefined if the data may just serve. */
export function findSuccessor<One extends Line>(data: StoredData, all: readonly One[]): Succession<One> | undefined {
  const stored = all.find(({ path }) => path === data.path) ?? absentLine(data, all);
  const own = { ...stored, place: { peerUrls: data.peerUrls, host: stored.place.host } };

  // Production's loopback URL counts on any host, because each container that starts on a volume has a new one.
  const placeFor = (one: Line) => (one.record === undefined ? own.place : { peerUrls: data.peerUrls });

  // A restore is spent once its data has run. It does not replace a production that has run since.
  const isSpent = wasPassedOver(own) || (own.reason === "restore" && data.path !== undefined);
  const isCovered = (one: Line) => !isSpent && covers(own, one, { all, mandate: data });
  const hasUploaded = stored.place.peerUrls.length > 0;
  const isStranger = data.hasMoved === true || (hasUploaded && !ranAt(stored, { peerUrls: data.peerUrls }));
  const hasGoneOn = (one: Line) => (isSplit(own) || one.ranMs > own.startMs) && !isCovered(one);

  // A clone may be running on the data's timeline, which production has then left.
  const mayBeCloned = stored.place.peerUrls.some((url) => !sharesAddress([url], data.peerUrls));
  const isLater = (one: Line) =>
    one.ranMs > own.ranMs ||
    (mayBeCloned && isSplit(one) && one.end.index > (one.settledIndex ?? 0)) ||
    (own.record === undefined && isStranger && (one.wasProduction || one.record !== undefined)) ||
    (own.record === undefined && one.record !== undefined && (wasPassedOver(own) || hasGoneOn(one)));
  const later = all.filter((one) => one.path !== own.path && ranAt(one, placeFor(one)) && isLater(one));

  // If production is at these addresses, its record has settled what it lacks of the others.
  const holder = later.find(({ record }) => record !== undefined);
  const differs = (one: Line) =>
    one !== holder && (holder ?? own).record !== undefined
      ? hasUnsettledWrites(one, all)
      : contentOf(one, all) !== contentOf(own, all) && !isCovered(one);
  const mayRun = (one: Line) => !hasLeft(one, placeFor(one)) && data.nowMs < one.mayHaveRunMs;
  const successor = holder ?? later.findLast(differs) ?? later.at(-1);
  if (successor === undefined) return undefined;
  // Data that was made for other addresses may be a clone's, and differ from its timeline.
  const mayBeClone = holder !== undefined && data.hasMoved === true;
  if (mayBeClone || later.some((one) => differs(one) || mayRun(one)))
    return { successor, differs: true, record: undefined };

  const takesBack = holder !== undefined && wasPassedOver(own);
  const record = takesBack ? recordFor(own, all, { origin: "return", ends: endsOf(later) }) : undefined;
  return { successor, differs: false, record };
}

/** Returns the facts of data whose timeline is not in the archive: it was pruned, or is yet to be uploaded. */
function absentLine({ path, parent, reason }: StoredData, all: readonly Line[]): Line {
  const records = all.flatMap(({ record }) => record ?? []);
  const startMs = path === undefined ? 0 : startOfPath(path);
  return {
    ...emptyFacts(path ?? ""),
    ...standingIn(path ?? "", records, []),
    parent,
    reason,
    startMs,
    ranMs: path === undefined ? Number.MAX_VALUE : startMs,
    lastWrite: { index: path === undefined ? 0 : Number.MAX_VALUE, timeMs: startMs },
  };
}

/** Returns the facts of a timeline without any object. */
export function emptyFacts(path: string): TimelineFacts {
  const startMs = startOfPath(path);
  return {
    path,
    parent: undefined,
    reason: undefined,
    place: { peerUrls: [] },
    end: { index: 0, revision: 1 },
    lastWrite: { index: 0, timeMs: 0 },
    hasSnapshot: false,
    beganEmpty: false,
    startMs,
    ranMs: startMs,
    mayHaveRunMs: startMs,
    isStopped: false,
    heldNumber: 0,
  };
}

/** Returns the time in the ID of a timeline, which drops the fraction of a second. */
export function startOfPath(path: string): number {
  return Date.parse(path.replace(/^.*\/(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z.*$/, "$1-$2-$3T$4:$5:$6Z"));
}
