/**
 * The state of the exhaustive check of the production record: two sites, two archives and every disk that has existed,
 * as values. A cluster is one member that uploads at once. Each event takes longer than any timeout.
 */
import {
  type Line,
  type Mandate,
  type ProductionRecord,
  standingIn,
  type TimelineReason,
} from "@etcd-ts/server/testing";

type Parent = NonNullable<Line["parent"]> & { readonly revision: number };

/** The data of a cluster. `log` has a positive number for each client's write, and 0 for any other entry. */
export interface Disk {
  readonly path: string;
  readonly branch: Mandate & { readonly parent?: Parent | undefined; readonly reason: TimelineReason };
  /** The writes that the log begins with. */
  readonly base: readonly number[];
  readonly log: readonly number[];
  readonly revision: number;
  readonly writtenMs: number;
  /** The site and the second peer URL in its member list. */
  readonly site: number;
  readonly peer: number;
  /** The site at which it has last run, if that is another one. */
  readonly movedTo?: number | undefined;
  /** Set for restored data that has not run yet, and so has no timeline: the writes that its command gave up. */
  readonly givenUp?: readonly number[] | undefined;
}

/** A timeline: the disk as it was last uploaded, and its last heartbeat. */
export interface Upload {
  readonly disk: Disk;
  readonly site: number;
  readonly ranMs: number;
  readonly isStopped: boolean;
  readonly heldNumber: number;
  readonly movedAtIndex: number | undefined;
}

/** The timelines and records of an archive. Only the newest records' content matters. */
export interface Archive {
  readonly uploads: readonly Upload[];
  readonly newest: readonly ProductionRecord[];
  readonly named: readonly string[];
}

/** A place where a cluster can run, and the archive in its configuration. */
export interface Site {
  readonly archive: number;
  readonly disk: Disk | undefined;
  readonly isRunning: boolean;
}

/** A write in an archive. One during an outage stops counting when the default's own cluster runs again. */
export interface Question {
  readonly write: number;
  readonly archive: number;
  readonly isOfOutage: boolean;
}

/** One state. An event changes a shallow copy. */
export interface World {
  archives: readonly Archive[];
  sites: readonly Site[];
  images: readonly Disk[];
  /** The site of the clients, the writes that it owes them, and the highest revision that they have seen. */
  production: number;
  owed: readonly number[];
  seenRevision: number;
  /** Whether a mistake, or a write that may be taken for production's, still excuses a wait. */
  hasDoubt: boolean;
  hasMistake: boolean;
  /** Whether production has moved, and `set-default` has not been run since. */
  isMoveUnrecorded: boolean;
  /** Whether a clone has uploaded to a timeline whose last heartbeat was from production's site. */
  isOverwritten: boolean;
  /** The timelines that have been production's, and the writes of other clusters that only a person may give up. */
  formerPaths: readonly string[];
  questions: readonly Question[];
  nowMs: number;
  writeCount: number;
}

/** The time of one event. */
export const eventMs = 600_000;

/** The times in the paths of timelines, in both directions. */
const texts = new Map<number, string>();
const times = new Map<string, number>();

/** Returns the state before any cluster has started. */
export function emptyWorld(): World {
  const archive = { uploads: [], newest: [], named: [] };
  const site = { archive: 0, disk: undefined, isRunning: false };
  const clients = { production: 0, owed: [], seenRevision: 0, hasDoubt: false, hasMistake: false };
  const nowMs = Date.UTC(2027, 0, 1);
  return {
    archives: [archive, archive],
    sites: [site, site],
    images: [],
    formerPaths: [],
    questions: [],
    isMoveUnrecorded: false,
    isOverwritten: false,
    ...clients,
    nowMs,
    writeCount: 0,
  };
}

/** Returns the path of a timeline that begins now. Without `clusterId`, its cluster is new too. */
export function newPath({ nowMs }: World, clusterId?: string): string {
  const time = texts.get(nowMs) ?? new Date(nowMs).toISOString().replace(/[-:]|\.\d+/g, "");
  texts.set(nowMs, time);
  times.set(time, nowMs);
  return `${clusterId ?? time}/${time}-0`;
}

/** Returns the clients' writes on a disk. */
export function writesOf({ base, log }: Disk): number[] {
  return [...base, ...log.filter((entry) => entry > 0)];
}

/** Returns the index of a disk's last entry. Entry 1 adds the member. */
export function indexOf({ log }: Disk): number {
  return 1 + log.length;
}

/** Returns the peer URLs with which a disk runs at a site. */
export function urlsOf({ peer }: Pick<Disk, "peer">, site: number): string[] {
  return [`http://site${site}:1`, `http://site${site}:${2 + peer}`];
}

/** Returns whether the first list begins with the second. */
export function startsWith(list: readonly number[], prefix: readonly number[]): boolean {
  return prefix.every((item, at) => list[at] === item);
}

/** Returns the default timeline of an archive, if it has one. */
export function defaultOf({ newest }: Archive): string | undefined {
  return newest.length === 1 ? newest[0]!.timeline : undefined;
}

const listings = new WeakMap<Archive, Line[]>();

/** Returns the timelines of an archive, as a reader lists them. */
export function linesOf(archive: Archive): Line[] {
  const all = listings.get(archive) ?? archive.uploads.map((upload) => lineOf(upload, archive));
  listings.set(archive, all);
  return all;
}

function lineOf(upload: Upload, { newest, named }: Archive): Line {
  const { disk, site, ranMs, isStopped, heldNumber } = upload;
  const { path, branch, log, revision, writtenMs } = disk;
  const last = log.findLastIndex((entry) => entry > 0);
  const { record, wasProduction, settledIndex } = standingIn(path, newest, named);

  return {
    path,
    parent: branch.parent,
    reason: branch.reason,
    place: { peerUrls: [...new Set([...urlsOf(disk, site), ...(record?.peerUrls ?? [])])] },
    end: { index: indexOf(disk), revision },
    lastWrite: { index: last < 0 ? 0 : last + 2, timeMs: writtenMs },
    hasSnapshot: true,
    beganEmpty: branch.reason === "bootstrap",
    startMs: times.get(path.slice(path.indexOf("/") + 1, path.lastIndexOf("-")))!,
    ranMs,
    mayHaveRunMs: isStopped ? ranMs : ranMs + 90_000,
    isStopped,
    heldNumber,
    record,
    wasProduction,
    settledIndex,
  };
}

/** Returns a text that is equal for states that differ only in how far apart their times and revisions are. */
export function keyOf(world: World): string {
  const text = JSON.stringify(world).replace(/\d{8}T\d{6}Z/g, (time) => String(times.get(time)));
  const large = /\d{10,}/g;
  const sorted = [...new Set(text.match(large))].sort((a, b) => Number(a) - Number(b));
  return text.replace(large, (number) => `#${sorted.indexOf(number)}`);
}

/** Thrown if a promise is broken. */
export class BrokenPromise extends Error {
  override readonly name = "BrokenPromise";
}

/** Throws `BrokenPromise` unless the promise with this number holds. */
export function promise(number: number, holds: boolean, breach: string): void {
  if (!holds) throw new BrokenPromise(`promise ${number}: ${breach}`);
}
