/**
 * The histories that a waiting server sees, and the choices between them. `doctor` and `etcdutl recover` print both.
 */
import { shellWord } from "../../lib/shell-word.ts";

/** The data that an operator can keep. `copy` is that of `--as-copy`. */
export const keeps = ["this", "cluster", "backup", "copy"] as const;

/** The name of one choice. */
export type Keep = (typeof keeps)[number];

/** One way to end a wait. */
export interface Choice {
  readonly keep: Keep;
  /** The writes that the choice gives up; empty if there are none. */
  readonly loses: string;
  /**
   * The state that the operator must bring about first, as a clause after "only if"; empty if the choice can succeed
   * now.
   */
  readonly condition: string;
  /** Whether the choice makes this member the only one, so that the others must join it again. */
  readonly isAlone: boolean;
}

/** One sequence of writes, and the places that have all or a prefix of it. */
export interface History {
  /** The names of the members that have it; none if only the backup does. */
  readonly hosts: readonly string[];
  /** The newest revision in any of those places. */
  readonly revision: number;
  /** Whether a leader serves it. */
  readonly isServing: boolean;
  /** The time of the last write in Unix milliseconds. It is 0 if that is unknown, as for a member of release 1.2. */
  readonly lastWriteMs: number;
}

/** The result of comparing a data directory with all other copies. Its own history comes first. */
export interface Comparison {
  readonly histories: readonly History[];
  readonly choices: readonly Choice[];
}

const itemsMax = 64;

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

/** Validates a comparison from JSON, and leaves out malformed items. Returns undefined if there is none. */
export function decodeComparison(value: unknown): Comparison | undefined {
  const { histories, choices } = (value ?? {}) as Record<string, unknown>;
  if (!Array.isArray(histories) || !Array.isArray(choices)) return undefined;

  return {
    histories: histories.slice(0, itemsMax).flatMap(decodeHistory),
    choices: choices.slice(0, itemsMax).flatMap(decodeChoice),
  };
}

function decodeHistory(value: unknown): History[] {
  const { hosts, revision, isServing, lastWriteMs } = (value ?? {}) as Record<string, unknown>;
  if (!Array.isArray(hosts) || typeof revision !== "number" || !Number.isSafeInteger(revision)) return [];

  const timeMs = typeof lastWriteMs === "number" ? new Date(lastWriteMs).getTime() : 0;
  const names = hosts.slice(0, itemsMax).filter((name) => typeof name === "string");
  return [{ hosts: names, revision, isServing: isServing === true, lastWriteMs: timeMs || 0 }];
}

function decodeChoice(value: unknown): Choice[] {
  const { keep: name, loses, condition, isAlone } = (value ?? {}) as Record<string, unknown>;
  const keep = keeps.find((one) => one === name);
  if (keep === undefined || typeof loses !== "string" || typeof condition !== "string") return [];
  return [{ keep, loses, condition, isAlone: isAlone === true }];
}
