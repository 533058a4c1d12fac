/**
 * Merges the v2 event histories of all members into one log with an event for every index. The members must agree on
 * each event. It also records when each index was first observed.
 */
import { show } from "../v3/answers.ts";
import type { V2Call, V2EventJson, V2History, V2NodeJson } from "./v2-history.ts";

/** The directory of client keys in the tree. */
const namespace = "/1";

/** A v2 index, and the time at which a client or a sample observed it. */
interface Sighting {
  readonly at: number;
  readonly ms: number;
  readonly index: number;
}

/** The events of the v2 tree by index, and the time at which each index was first observed. */
export class V2Log {
  readonly complaints: string[] = [];
  /**
   * Map from v2 index to the event on a client key, without the namespace prefix. The value is undefined for an event
   * on the membership records.
   */
  readonly events = new Map<number, V2EventJson | undefined>();
  /** The highest v2 index that is known. */
  readonly last: number;
  readonly #observations: readonly Sighting[];
  /** The highest v2 index seen up to and including the observation at the same position in `#observations`. */
  readonly #highest: number[] = [];
  /** For each v2 index, the first observation of that index or a later one. */
  readonly #known: Sighting[] = [];

  constructor(history: V2History) {
    this.#collect(history);
    this.last = Math.max(0, ...this.events.keys());
    this.#observations = sightingsOf(history).sort((a, b) => a.at - b.at);
    let highest = 0;
    for (const sighting of this.#observations) {
      for (let index = highest + 1; index <= sighting.index; index++) this.#known[index] = sighting;
      highest = Math.max(highest, sighting.index);
      this.#highest.push(highest);
    }
    if (highest > this.last)
      this.complaints.push(`index ${highest} was told, but no member holds an event after ${this.last}`);
    for (let index = 1; index <= this.last; index++) {
      if (!this.events.has(index)) this.complaints.push(`no member's history has an event with index ${index}`);
    }
  }

  /** Returns when this index or a later one was first observed. */
  known(index: number): { readonly at: number; readonly ms: number } {
    return this.#known[index] ?? { at: Number.POSITIVE_INFINITY, ms: Number.POSITIVE_INFINITY };
  }

  /** Returns the highest v2 index that a client or a sample observed before the sequence number `at`. */
  knownBefore(at: number): number {
    let low = 0;
    let high = this.#observations.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#observations[middle]!.at < at) low = middle + 1;
      else high = middle;
    }
    return low === 0 ? 0 : this.#highest[low - 1]!;
  }

  #collect({ dumps }: V2History): void {
    const texts = new Map<number, { readonly raw: string; readonly text: string }>();
    for (const { events, host, ms, index } of dumps) {
      let expected = Math.max(1, index - events.length + 1);
      for (const event of events) {
        const at = event.node?.modifiedIndex ?? 0;
        if (at !== expected++)
          this.complaints.push(`member ${host} at ${ms} ms: its history has ${at} in place of ${expected - 1}`);
        const known = texts.get(at);
        const raw = JSON.stringify(event);
        // Skip the slow normalization if the event is byte-identical to the previous member's copy, as it usually is.
        if (known?.raw === raw) continue;
        const text = show(withoutTtl(event));
        if (known === undefined) this.events.set(at, ofClients(event));
        else if (known.text !== text)
          this.complaints.push(`members differ in event ${at}: ${known.text} and on ${host} ${text}`);
        texts.set(at, { raw, text });
      }
    }
  }
}

function sightingsOf({ calls, watches, samples, dumps }: V2History): Sighting[] {
  const all: Sighting[] = [];
  for (const { returnedAt: at, returnedMs: ms, index } of calls)
    if (index !== undefined && index > 0) all.push({ at, ms, index });
  for (const { told, startIndex, startedAt, startedMs } of watches) {
    if (startIndex !== undefined && startIndex > 0) all.push({ at: startedAt, ms: startedMs, index: startIndex });
    for (const { at, ms, event } of told) all.push({ at, ms, index: event.node?.modifiedIndex ?? 0 });
  }
  for (const { at, ms, index } of [...samples, ...dumps]) all.push({ at, ms, index });
  return all;
}

/** Returns a copy of an event without the remaining TTLs, which depend on which member reports the event, and when. */
export function withoutTtl(event: V2EventJson): V2EventJson {
  const { node, prevNode, ...rest } = event;
  return {
    ...rest,
    ...(node === undefined ? {} : { node: timeless(node) }),
    ...(prevNode === undefined ? {} : { prevNode: timeless(prevNode) }),
  };
}

/** Returns a node in canonical form: fields and children sorted, without the remaining TTL. */
function timeless({ key, value, dir, expiration, modifiedIndex, createdIndex, nodes }: V2NodeJson): V2NodeJson {
  const children = nodes?.map(timeless).sort((a, b) => ((a.key ?? "") < (b.key ?? "") ? -1 : 1));
  return {
    ...(key === undefined ? {} : { key }),
    ...(value === undefined ? {} : { value }),
    ...(dir === undefined ? {} : { dir }),
    ...(expiration === undefined ? {} : { expiration }),
    ...(modifiedIndex === undefined ? {} : { modifiedIndex }),
    ...(createdIndex === undefined ? {} : { createdIndex }),
    ...(children === undefined ? {} : { nodes: children }),
  };
}

function ofClients(event: V2EventJson): V2EventJson | undefined {
  const { node, prevNode } = event;
  if (node?.key === undefined || !node.key.startsWith(`${namespace}/`)) return undefined;
  const stripped = (one: V2NodeJson): V2NodeJson => ({ ...one, key: one.key!.slice(namespace.length) });
  const bare = { ...event, node: stripped(node), ...(prevNode === undefined ? {} : { prevNode: stripped(prevNode) }) };
  return withoutTtl(bare);
}

/** Returns whether a call goes through the Raft log. All calls do, except reads without `quorum=true`. */
export function isLogged({ asked: { method, form } }: V2Call): boolean {
  return method !== "GET" || form["quorum"] === "true";
}
