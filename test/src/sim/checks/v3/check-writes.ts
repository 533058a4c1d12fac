/**
 * Finds the one call that made each revision, and the revision at which each acknowledged call took effect.
 *
 * Acknowledged calls name their revision. Any other call may have made any revision that matches its effects, and a
 * revision that deletes a lease's keys may be that lease's expiry. This is an assignment problem, solved by augmenting
 * paths: a schedule fails only if no assignment explains it.
 */

import { isAlike } from "./alike.ts";
import { show } from "./answers.ts";
import { answered, effectOf, isWrite, makes, type WriteCall } from "./effects.ts";
import type { History } from "./history.ts";
import type { KeyModel } from "./key-model.ts";
import { endOf } from "./outcome.ts";
import type { Timeline } from "./timeline.ts";

/**
 * The cause of a revision: a call, or a lease expiry. An expiry is certain if no call with an unknown outcome could
 * have the same effect.
 */
export type Author = WriteCall | { readonly kind: "expiry"; readonly lease: bigint; readonly isCertain: boolean };

/** The call or lease expiry that caused each revision, and violations for the revisions that have no such cause. */
export interface Authors {
  readonly authors: ReadonlyMap<number, Author>;
  readonly complaints: readonly string[];
}

/** Finds the author of every revision: the operation that caused it. */
export function findAuthors(history: History, model: KeyModel, timeline: Timeline): Authors {
  const finder = new AuthorFinder(history, model, timeline);
  finder.placeAcknowledged();
  finder.placeOthers();
  return finder;
}

class AuthorFinder implements Authors {
  readonly authors = new Map<number, Author>();
  readonly complaints: string[] = [];
  readonly #writes: WriteCall[];
  readonly #model: KeyModel;
  readonly #timeline: Timeline;
  readonly #unrecordedPrefix: string | undefined;

  constructor(history: History, model: KeyModel, timeline: Timeline) {
    this.#writes = history.calls.filter(isWrite);
    this.#model = model;
    this.#timeline = timeline;
    this.#unrecordedPrefix = history.unrecordedPrefix;
  }

  placeAcknowledged(): void {
    const done = this.#writes.filter((call) => endOf(call) === "done");
    // A revoke response does not show whether it deleted keys, so match revokes last, to revisions that no other call
    // made.
    for (const call of done) if (call.kind !== "revoke") this.#place(call);
    for (const call of done) if (call.kind === "revoke") this.#place(call);
  }

  placeOthers(): void {
    const open: number[] = [];
    for (let revision = 2; revision <= this.#model.latest; revision++) {
      if (!this.authors.has(revision) && !this.#isUnrecorded(revision)) open.push(revision);
    }
    const candidates = new Map(open.map((revision) => [revision, this.#candidates(revision)]));
    const taken = new Map<string, number>();
    for (const revision of open) {
      if (this.#assign(revision, { candidates, taken, tried: new Set() })) continue;
      const events = this.#model.events(revision).map(({ key, kv }) => `${kv === undefined ? "delete" : "put"} ${key}`);
      this.complaints.push(`nobody can have made revision ${revision} (${events.join(", ")})`);
    }
  }

  #isUnrecorded(revision: number): boolean {
    const prefix = this.#unrecordedPrefix;
    const events = this.#model.events(revision);
    return prefix !== undefined && events.length > 0 && events.every(({ key }) => key.startsWith(prefix));
  }

  #place(call: WriteCall): void {
    const revision = call.response!.header!.revision;
    const where = `${call.kind} of step ${call.step} at revision ${revision}`;
    if (revision > this.#model.latest) {
      this.complaints.push(`${where}: acknowledged, but lost: the store ends at revision ${this.#model.latest}`);
      return;
    }
    const made = effectOf(this.#model, call, revision - 1);
    const isAuthor = made !== undefined && made.changes.length > 0 && makes(made.changes, this.#model, revision);
    if (isAuthor && isAlike(made.answer, answered(call)) && !this.authors.has(revision))
      this.authors.set(revision, call);
    else this.#placeUnchanging(call, where);
  }

  /** Checks the response of a call that changed nothing against the state at the revision that it reports. */
  #placeUnchanging(call: WriteCall, where: string): void {
    const effect = effectOf(this.#model, call, call.response!.header!.revision);
    if (effect === undefined || effect.changes.length > 0) {
      this.complaints.push(`${where}: acknowledged, but its changes are not there`);
    } else if (!isAlike(effect.answer, answered(call))) {
      this.complaints.push(`${where}: answered ${show(answered(call))}, expected ${show(effect.answer)}`);
    }
  }

  #candidates(revision: number): Author[] {
    const firstSeen = this.#timeline.firstSeen(revision);
    const found: Author[] = [];
    for (const call of this.#writes) {
      if (endOf(call) !== "unknown" || call.calledAt > firstSeen) continue;
      const effect = effectOf(this.#model, call, revision - 1);
      if (effect !== undefined && effect.changes.length > 0 && makes(effect.changes, this.#model, revision))
        found.push(call);
    }
    const lease = this.#expiredLease(revision);
    if (lease !== undefined) found.push({ kind: "expiry", lease, isCertain: found.length === 0 });
    return found;
  }

  /**
   * Returns the ID of the lease whose keys are exactly those that a revision deletes, or undefined if there is no such
   * lease.
   */
  #expiredLease(revision: number): bigint | undefined {
    const events = this.#model.events(revision);
    const before = this.#model.at(revision - 1);
    if (events.length === 0 || events.some(({ kv }) => kv !== undefined)) return undefined;
    const lease = before.get(events[0]!.key)?.lease ?? 0n;
    const held = [...before.values()].filter((kv) => kv.lease === lease).map(({ key }) => key);
    return lease !== 0n && `${held}` === `${events.map(({ key }) => key)}` ? lease : undefined;
  }

  #assign(
    revision: number,
    matching: { candidates: Map<number, Author[]>; taken: Map<string, number>; tried: Set<string> },
  ): boolean {
    for (const author of matching.candidates.get(revision)!) {
      const name = nameOf(author);
      if (matching.tried.has(name)) continue;
      matching.tried.add(name);
      const holder = matching.taken.get(name);
      if (holder !== undefined && !this.#assign(holder, matching)) continue;
      matching.taken.set(name, revision);
      this.authors.set(revision, author);
      return true;
    }
    return false;
  }
}

function nameOf(author: Author): string {
  return author.kind === "expiry" ? `expiry ${author.lease}` : `call ${author.calledAt}`;
}
