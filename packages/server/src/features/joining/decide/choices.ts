/**
 * The histories that a waiting server sees, and the choices between them. `doctor` and `etcdutl recover` print both.
 */
import * as v from "valibot";
import { count, flag, listOf } from "../../../lib/json-schema.ts";
import { shellWord } from "../../../lib/shell-word.ts";

const itemsMax = 64;
/** The latest time that a `Date` can hold. */
const timeMsMax = 8.64e15;

/** The data that an operator can keep. `copy` is that of `--as-copy`. */
export const keeps = ["this", "cluster", "backup", "copy"] as const;

/** The name of one choice. */
export type Keep = (typeof keeps)[number];

const choiceSchema = v.object({
  keep: v.picklist(keeps),
  /** The writes that the choice gives up; empty if there are none. */
  loses: v.string(),
  /**
   * The state that the operator must bring about first, as a clause after "only if"; empty if the choice can succeed
   * now.
   */
  condition: v.string(),
  /** Whether the choice makes this member the only one, so that the others must join it again. */
  isAlone: flag,
});

/** One way to end a wait. */
export type Choice = Readonly<v.InferOutput<typeof choiceSchema>>;

const historySchema = v.object({
  /** The names of the members that have it; none if only the backup does. */
  hosts: listOf(v.string(), itemsMax),
  /** The newest revision in any of those places. */
  revision: count,
  /** Whether a leader serves it. */
  isServing: flag,
  /** The time of the last write in Unix milliseconds. It is 0 if that is unknown, as for a member of release 1.2. */
  lastWriteMs: v.fallback(v.pipe(v.number(), v.maxValue(timeMsMax)), 0),
});

/** One sequence of writes, and the places that have all or a prefix of it. */
export type History = Readonly<v.InferOutput<typeof historySchema>>;

/** The JSON form of a `Comparison`. */
export const comparisonSchema = v.object({
  histories: listOf(historySchema, itemsMax),
  choices: listOf(choiceSchema, itemsMax),
});

/** The result of comparing a data directory with all other copies. Its own history comes first. */
export type Comparison = Readonly<v.InferOutput<typeof comparisonSchema>>;

/** Returns the `etcdutl recover` command that makes a choice, or without `keep` the one that lists the choices. */
export function recoverCommand(dataDir: string, keep?: string): string {
  const command = `etcdutl recover --data-dir ${shellWord(dataDir)}`;
  if (keep === undefined) return command;
  return keep === "copy" ? `${command} --as-copy` : `${command} --keep ${shellWord(keep)}`;
}

/** Returns where a history is and how far it goes, as in `on m1, m2: revision 7, serving`. */
export function describeHistory({ hosts, revision, isServing, lastWriteMs }: History): string {
  const place = hosts.length === 0 ? "in the backup" : `on ${hosts.join(", ")}`;
  const time = lastWriteMs > 0 && `last write at ${new Date(lastWriteMs).toISOString()}`;
  return `${place}: ${[`revision ${revision}`, time, isServing && "serving"].filter(Boolean).join(", ")}`;
}

/** Returns the history of which two places each have all or a prefix. */
export function mergeHistories(left: History, right: History): History {
  const revision = Math.max(left.revision, right.revision);

  // A member that catches up applies a write later than it was made.
  const times = [left, right].flatMap((one) => (one.revision === revision && one.lastWriteMs) || []);
  return {
    hosts: [...new Set([...left.hosts, ...right.hosts])].sort(),
    revision,
    isServing: left.isServing || right.isServing,
    lastWriteMs: times.length === 0 ? 0 : Math.min(...times),
  };
}
