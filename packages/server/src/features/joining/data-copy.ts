/**
 * Describes one member's copy of the cluster's data, so that a waiting member can compare its own with those of its
 * peers. Two copies are compatible if they hold one history: what one has committed, the other has too or lacks.
 */
import { areInConflict, type EntrySample, formatSamples, parseSamples } from "./entry-samples.ts";
import { findConflict, formatLogSummary, isBehind, type LogSummary, parseLogSummary } from "./log-summary.ts";

/** A member in the member list of a copy. */
export interface ListedMember {
  readonly id: string;
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** Whether the member votes, or will once the rest of the log is applied. */
  readonly isVoter: boolean;
}

/** The data of one member, running or not. IDs are hexadecimal. */
export interface DataCopy {
  readonly memberId: string;
  readonly clusterId: string;
  /** The quorum recoveries that the data has been through, as `formatLineage` encodes them. */
  readonly generation: string;
  /** The member's current Raft term. */
  readonly term: number;
  /** The revision of the store. After a crash, the WAL may have a few more writes. */
  readonly revision: number;
  /** When the member applied its last write, in Unix milliseconds; 0 if that is unknown. */
  readonly lastWriteMs: number;
  readonly log: LogSummary;
  readonly samples: readonly EntrySample[];
  readonly members: readonly ListedMember[];
  /** Whether an operator has just chosen to go on with this data, and its member has had no leader since. */
  readonly isChosen: boolean;
}

const membersMax = 64;

/** Returns whether two copies hold the same history, as far as their summaries can show. */
export function areCompatible(left: DataCopy, right: DataCopy): boolean {
  if (left.clusterId !== right.clusterId || left.generation !== right.generation) return false;
  if (left.samples.some((one) => right.samples.some((other) => areInConflict(one, other)))) return false;

  const committedIn = ({ log, samples }: DataCopy) => [log.commit, ...log.termStarts, ...samples];
  const summary = { ...left.log, termStarts: committedIn(left) };
  return committedIn(right).every((position) => findConflict(summary, position) === undefined);
}

/** Returns the copy that would win an election. Of equal ones, it returns the first. */
export function longestOf(first: DataCopy, others: readonly DataCopy[]): DataCopy {
  return others.reduce((best, one) => (isBehind(best.log.end, one.log.end) ? one : best), first);
}

/** Returns the JSON form of a copy, for a status response. */
export function encodeCopy(copy: DataCopy): object {
  return { ...copy, log: formatLogSummary(copy.log), samples: formatSamples(copy.samples) };
}

/** Validates a copy from JSON. Returns undefined if it is missing or malformed. */
export function decodeCopy(value: unknown): DataCopy | undefined {
  const fields = (value ?? {}) as Record<string, unknown>;
  const { memberId, clusterId, generation, term, revision, log: logText, samples, members } = fields;
  if (!isText(memberId) || !isText(clusterId) || !isText(generation)) return undefined;
  if (!isCount(term) || !isCount(revision) || !isText(logText) || !isText(samples)) return undefined;
  if (!Array.isArray(members) || members.length > membersMax || !members.every(isListedMember)) return undefined;

  const log = parseLogSummary(logText);
  const identity = { memberId, clusterId, generation, isChosen: fields["isChosen"] === true };
  const lastWriteMs = isCount(fields["lastWriteMs"]) ? fields["lastWriteMs"] : 0;
  return log && { ...identity, term, revision, lastWriteMs, log, samples: parseSamples(samples), members };
}

function isListedMember(value: unknown): value is ListedMember {
  const { id, name, peerUrls, isVoter } = (value ?? {}) as Record<string, unknown>;
  const hasUrls = Array.isArray(peerUrls) && peerUrls.length <= membersMax && peerUrls.every(isText);
  return isText(id) && isText(name) && hasUrls && typeof isVoter === "boolean";
}

function isText(value: unknown): value is string {
  return typeof value === "string";
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
