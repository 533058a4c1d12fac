/**
 * Describes one member's copy of the cluster's data, so that a waiting member can compare its own with those of its
 * peers. Two copies are compatible if they hold one history: what one has committed, the other has too or lacks.
 */
import * as v from "valibot";
import { count, flag, parsedBy } from "../../../lib/json-schema.ts";
import { areInConflict, type EntrySample, formatSamples, parseSamples } from "./entry-samples.ts";
import { findConflict, formatLogSummary, isBehind, parseLogSummary } from "./log-summary.ts";

const membersMax = 64;

const listedMemberSchema = v.object({
  id: v.string(),
  name: v.string(),
  peerUrls: v.pipe(v.array(v.string()), v.maxLength(membersMax), v.readonly()),
  /** Whether the member votes, or will once the rest of the log is applied. */
  isVoter: v.boolean(),
});

/** A member in the member list of a copy. */
export type ListedMember = Readonly<v.InferOutput<typeof listedMemberSchema>>;

/** The JSON form of a `DataCopy`. */
export const dataCopySchema = v.object({
  memberId: v.string(),
  clusterId: v.string(),
  /** The quorum recoveries that the data has been through, as `formatLineage` encodes them. */
  generation: v.string(),
  /** The member's current Raft term. */
  term: count,
  /** The revision of the store. After a crash, the WAL may have a few more writes. */
  revision: count,
  /** When the member applied its last write, in Unix milliseconds; 0 if that is unknown. */
  lastWriteMs: v.fallback(count, 0),
  log: parsedBy(v.string(), parseLogSummary),
  samples: parsedBy<string, readonly EntrySample[]>(v.string(), parseSamples),
  members: v.pipe(v.array(listedMemberSchema), v.maxLength(membersMax), v.readonly()),
  /** Whether an operator has just chosen to go on with this data, and its member has had no leader since. */
  isChosen: flag,
  /** The backup timeline that the data names, and any that its log is about to begin. */
  timelines: v.optional(v.array(v.string())),
});

/** The data of one member, running or not. IDs are hexadecimal. */
export type DataCopy = Readonly<v.InferOutput<typeof dataCopySchema>>;

/** The known copies of one history. */
export interface Holders {
  readonly copies: readonly DataCopy[];
  /** The copy that would win an election; of equal ones, the first. It has the current member list. */
  readonly longest: DataCopy;
  readonly voters: readonly ListedMember[];
  /** The voters whose copies are not among `copies`. */
  readonly absent: readonly ListedMember[];
  readonly hasMajority: boolean;
}

/** Returns whether two copies hold the same history, as far as their summaries can show. */
export function areCompatible(left: DataCopy, right: DataCopy): boolean {
  if (left.clusterId !== right.clusterId || left.generation !== right.generation) return false;
  if (left.samples.some((one) => right.samples.some((other) => areInConflict(one, other)))) return false;

  const committedIn = ({ log, samples }: DataCopy) => [log.commit, ...log.termStarts, ...samples];
  const summary = { ...left.log, termStarts: committedIn(left) };
  return committedIn(right).every((position) => findConflict(summary, position) === undefined);
}

/** Returns `own`, and those of the other copies that hold its history. */
export function holdersOf(own: DataCopy, others: readonly DataCopy[]): Holders {
  const copies = [own, ...others.filter((copy) => areCompatible(own, copy))];
  const longest = copies.reduce((best, one) => (isBehind(best.log.end, one.log.end) ? one : best));
  const voters = longest.members.filter(({ isVoter }) => isVoter);
  const absent = voters.filter(({ id }) => !copies.some(({ memberId }) => memberId === id));
  return { copies, longest, voters, absent, hasMajority: 2 * absent.length < voters.length };
}

/** Returns the JSON form of a copy, for a status response. */
export function encodeCopy(copy: DataCopy): object {
  return { ...copy, log: formatLogSummary(copy.log), samples: formatSamples(copy.samples) };
}
