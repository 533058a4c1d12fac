/**
 * An incarnation is one run of a data directory. Each start appends a random token to the directory's lineage, so a
 * copy or a reverted disk lacks the tokens of the runs that it has missed.
 *
 * Invariant: a token is durable in `member/incarnation.json` before any peer sees it.
 */
import * as v from "valibot";
import { fieldsOf, listOf, maybe, parsedBy } from "../../../lib/json-schema.ts";
import { type MemberOptions, type MemberPorts, memberPaths, type Resumption } from "../../../member/index.ts";
import { type Disk, readTextFile } from "../../../ports/index.ts";
import { formatId } from "../../../state/membership/index.ts";
import { writeJsonFile } from "../../recovery/index.ts";
import { isBehind } from "../copies/log-summary.ts";
import { decodeId } from "../peers/protocol.ts";

/** One run of a data directory, and its lineage. */
export interface Incarnation {
  /**
   * The sequence number of the incarnation. It grows by one with each start, but jumps to the time in ms when a lineage
   * begins.
   */
  readonly count: number;
  readonly token: string;
  /** The tokens of the previous runs, newest first. */
  readonly ancestors: readonly string[];
}

const incarnationSchema = maybe(parsedBy(v.string(), parseIncarnation));

const recordSchema = v.object({
  own: incarnationSchema,
  /** The newest known incarnation of each peer, by member ID. */
  peers: v.fallback(v.record(v.string(), incarnationSchema), {}),
  /** The IDs of other clusters that list this server as their member, and that an operator has decided to ignore. */
  ignoredClusters: listOf(v.string()),
  /** The terms on which the member last went on after its data was reverted. They bind every later start. */
  resumption: maybe(v.object({ term: v.number(), end: v.object({ index: v.number(), term: v.number() }) })),
});

/** The incarnations that a data directory stores. */
export type IncarnationRecord = Readonly<v.InferOutput<typeof recordSchema>>;

type Directory = Pick<MemberOptions, "dataDir">;

const ancestorsMax = 15;

/**
 * Returns the incarnation for the next start. If `supersedes` is true or there is no `previous`, the result makes all
 * earlier incarnations outdated.
 */
export function nextIncarnation(
  { clock, random }: Pick<MemberPorts, "clock" | "random">,
  { previous, supersedes }: { readonly previous: Incarnation | undefined; readonly supersedes: boolean },
): Incarnation {
  const token = formatId(random.uint64() || 1n);
  const count = (previous?.count ?? 0) + 1;

  // Use the time in milliseconds as the count. It exceeds every earlier count, because no member starts once per
  // millisecond.
  if (previous === undefined || supersedes)
    return { count: Math.max(count, Math.floor(clock.wallMs())), token, ancestors: [] };

  return { count, token, ancestors: [previous.token, ...previous.ancestors].slice(0, ancestorsMax) };
}

/**
 * Returns whether the incarnation `candidate` certainly does not descend from `known`, and so has missed that run. A
 * candidate that is too many runs ahead to compare is not outdated.
 */
export function isOutdated(candidate: Incarnation, known: Incarnation): boolean {
  if (candidate.count < known.count) return true;

  const token = [candidate.token, ...candidate.ancestors][candidate.count - known.count];
  return token !== undefined && token !== known.token;
}

/** Returns the text form of an incarnation, for headers and the file. */
export function formatIncarnation({ count, token, ancestors }: Incarnation): string {
  return [count, token, ...ancestors].join(",");
}

/** Parses the text form of an incarnation. Returns undefined if it is malformed. */
export function parseIncarnation(text = ""): Incarnation | undefined {
  const [countText, tokenText, ...ancestors] = text.split(",", 2 + ancestorsMax);
  const count = Number(countText);
  const token = decodeId(tokenText);
  return Number.isSafeInteger(count) && token !== undefined ? { count, token, ancestors } : undefined;
}

/** Returns the stored record. Fields that are missing or malformed are returned as undefined or empty. */
export async function readIncarnations(disk: Disk, options: Directory): Promise<IncarnationRecord> {
  return v.parse(recordSchema, fieldsOf(await readTextFile(disk, memberPaths(options).incarnation)));
}

/** Stores the record atomically and durably. */
export function writeIncarnations(disk: Disk, options: Directory, record: IncarnationRecord): Promise<void> {
  const own = record.own && formatIncarnation(record.own);
  const peers = Object.fromEntries(
    Object.entries(record.peers).map(([id, one]) => [id, one && formatIncarnation(one)]),
  );

  return writeJsonFile(disk, memberPaths(options).incarnation, { ...record, own, peers });
}

/**
 * Records durably that a waiting directory has its member's current data, and on which terms the member goes on.
 */
export async function supersedeIncarnations(
  ports: MemberPorts,
  options: MemberOptions,
  { rivalId, next }: { readonly rivalId: string | undefined; readonly next: Resumption | undefined },
): Promise<void> {
  const record = await readIncarnations(ports.disk, options);
  const own = nextIncarnation(ports, { previous: record.own, supersedes: true });
  const ignoredClusters = rivalId === undefined ? record.ignoredClusters : [...record.ignoredClusters, rivalId];

  // The member may not have caught up since an earlier resumption, whose log it must still wait for.
  const earlier = record.resumption;
  const end = earlier && next && isBehind(next.end, earlier.end) ? earlier.end : next?.end;
  const resumption = next && end ? { term: Math.max(next.term, earlier?.term ?? 0), end } : earlier;
  await writeIncarnations(ports.disk, options, { ...record, own, ignoredClusters, resumption });
}
