/**
 * Checks that v2 watches report every matching change once and in order. A long poll reports the first change at or
 * after `waitIndex`, and a stream reports all changes. As in etcd, a stream reports the removal of the watched node
 * twice. Refreshes are never reported. Changes to hidden keys below the watched key appear only as past events. A watch
 * from an index that is too old gets an error.
 */
import { isAlike } from "../v3/alike.ts";
import { show } from "../v3/answers.ts";
import type { V2EventJson, V2History, V2WatchLog } from "./v2-history.ts";
import { type V2Log, withoutTtl } from "./v2-log.ts";
import { isBelow } from "./v2-model.ts";

/** Maximum number of events in a member's v2 history. */
const historyMax = 1000;

/** The results of other checks, against which the v2 watch events are checked. */
export interface WatchCheckParts {
  readonly log: V2Log;
  /** The paths that each removal deleted, by event index. */
  readonly removed: ReadonlyMap<number, readonly string[]>;
}

/** Checks the events that watches received, and returns the violations. */
export function checkV2Watches(history: V2History, parts: WatchCheckParts): string[] {
  const reached = reachedBy(history);
  return history.watches.flatMap((watch) =>
    new WatchCheck(watch, { ...parts, dialect: history.dialect, reached }).run(),
  );
}

/**
 * Returns the last sampled v2 index of each process run, keyed by `host/life`. The watchers of that process must have
 * received all events up to that index.
 */
function reachedBy({ samples }: V2History): Map<string, number> {
  const reached = new Map<string, number>();
  for (const { host, life, index } of samples) reached.set(`${host}/${life}`, index);
  return reached;
}

interface OneCheckParts extends WatchCheckParts {
  readonly dialect: string;
  readonly reached: ReadonlyMap<string, number>;
}

class WatchCheck {
  readonly #watch: V2WatchLog;
  readonly #parts: OneCheckParts;

  constructor(watch: V2WatchLog, parts: OneCheckParts) {
    this.#watch = watch;
    this.#parts = parts;
  }

  run(): string[] {
    const { startIndex, since, error } = this.#watch;
    if (startIndex === undefined) return [];
    if (error !== undefined) return this.#refusal(startIndex);
    const oldest = Math.max(1, startIndex - historyMax + 1);
    if (since !== 0 && since < oldest) return [this.#complaint(`was not told that events before ${oldest} are gone`)];
    const past = since === 0 ? [] : this.#past(startIndex);
    return this.#told([...past, ...this.#coming(startIndex)]);
  }

  #refusal(startIndex: number): string[] {
    const { error, since } = this.#watch;
    const oldest = Math.max(1, startIndex - historyMax + 1);
    const cause = `the requested history has been cleared [${oldest}/${since}]`;
    const isRight = error!.errorCode === 401 && since < oldest && error!.cause === cause && error!.index === startIndex;
    return isRight ? [] : [this.#complaint(`was refused at index ${startIndex} with ${show(error)}`)];
  }

  /** Returns the indexes of the past events that match the watch. */
  #past(startIndex: number): number[] {
    const { log } = this.#parts;
    const found: number[] = [];
    let isFirst = true;
    for (let index = this.#watch.since; index <= startIndex; index++) {
      const event = log.events.get(index);
      if (event?.refresh === true) continue;
      // The search begins again after each match.
      isFirst = event !== undefined && this.#isPast(event, isFirst);
      if (isFirst) found.push(index);
    }
    return found;
  }

  #isPast({ action, node, prevNode }: V2EventJson, isFirst: boolean): boolean {
    const { key, recursive } = this.#watch;
    const changed = node!.key!;
    // In the 2.3 dialect, a recursive watch matches a change of the watched key itself only if it is the first event
    // that the watch examines.
    if (changed === key && (isFirst || !recursive || this.#parts.dialect !== "2.3")) return true;
    if (recursive && isBelow(changed, key)) return true;
    const isGone = (action === "delete" || action === "expire") && prevNode?.dir === true;
    return isGone && (changed === key || isBelow(key, changed));
  }

  /** Returns the indexes whose events a waiting watch must receive. */
  #coming(startIndex: number): number[] {
    const { host, life, since } = this.#watch;
    const reached = Math.max(this.#parts.reached.get(`${host}/${life}`) ?? 0, this.#lastTold());
    const found: number[] = [];
    for (let index = Math.max(startIndex + 1, since); index <= reached; index++) {
      const event = this.#parts.log.events.get(index);
      if (event === undefined || event.refresh === true || !this.#concerns(index, event)) continue;
      found.push(index);
      // Both the node's removal and the change at its path notify its watcher, so 2.3 and 3.4 send the event twice.
      if (event.node!.key === this.#watch.key && this.#parts.removed.has(index)) found.push(index);
    }
    return found;
  }

  #lastTold(): number {
    return this.#watch.told.at(-1)?.event.node?.modifiedIndex ?? 0;
  }

  #concerns(index: number, { node }: V2EventJson): boolean {
    const { key, recursive } = this.#watch;
    const changed = node!.key!;
    if (changed === key) return true;
    if (this.#parts.removed.get(index)?.includes(key) === true) return true;
    return recursive && isBelow(changed, key) && !changed.slice(key === "/" ? 0 : key.length).includes("/_");
  }

  #told(expected: readonly number[]): string[] {
    const { told, stream, ended } = this.#watch;
    const wanted = stream ? expected : expected.slice(0, 1);
    const indexes = told.map(({ event }) => event.node?.modifiedIndex ?? 0);
    // The server may end a response early: for a watcher that fell behind, and for all watchers when it installs a
    // snapshot.
    const mayBeShort = ended && (stream || indexes.length === 0);
    const isRight =
      indexes.every((index, i) => index === wanted[i]) && (mayBeShort || indexes.length === wanted.length);
    const complaints = told.flatMap(({ event }) => this.#content(event));
    return isRight ? complaints : [...complaints, this.#complaint(`was told ${show(indexes)}, not ${show(wanted)}`)];
  }

  #content(event: V2EventJson): string[] {
    const index = event.node?.modifiedIndex ?? 0;
    const { refresh: _, ...expected } = this.#parts.log.events.get(index) ?? { action: "none" };
    const { dialect } = this.#parts;
    const isPlain = dialect === "2.3" && expected.action === "expire" && expected.node !== undefined;
    const shown = isPlain ? { ...expected, node: withoutDir(expected.node!) } : expected;
    const told = withoutTtl(event);
    return isAlike(told, shown) ? [] : [this.#complaint(`was told ${show(told)}, not ${show(shown)}`)];
  }

  #complaint(text: string): string {
    const { step, host, life, key, recursive, stream, since, startIndex } = this.#watch;
    const what =
      `${key}${recursive ? " and below" : ""}${stream ? ", a stream," : ""} from ${since}, ` + `begun at ${startIndex}`;
    return `v2: watch ${step} on ${host}, life ${life}, of ${what}: ${text}`;
  }
}

function withoutDir({ dir: _, ...node }: NonNullable<V2EventJson["node"]>): NonNullable<V2EventJson["node"]> {
  return node;
}
