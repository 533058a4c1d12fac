/**
 * Tracks which server is the leader. Terms begin in the journal, so every server sees the same terms in the same order.
 *
 * A server leads in its term only until it is interrupted. After a restart, a checkpoint load or lost contact with the
 * database, it needs a new term, which fences off any leader-only entry of the old term that is still in flight.
 */

import type { LeaderView, LocalState } from "../../member/index.ts";
import { formatId } from "../../state/membership/index.ts";
import type { JournalTerm } from "./database.ts";

/** The leader as this server knows it. There is none until the server has caught up with the journal. */
export class JournalLeader implements LeaderView {
  readonly #local: LocalState;
  #latest: JournalTerm;
  /** The highest term in which this server has given up leadership. It may lead only in later terms. */
  #spentTerm: number;
  #isCurrent = false;
  #id = 0n;
  #sinceMs = 0;

  /** `atStart` is the journal's term when this process started. */
  constructor(local: LocalState, atStart: JournalTerm) {
    this.#local = local;
    this.#latest = atStart;
    this.#spentTerm = atStart.term;
  }

  get id(): bigint {
    return this.#id;
  }

  get isSelf(): boolean {
    return this.#id === this.#local.memberId;
  }

  get term(): number {
    return this.#latest.term;
  }

  get sinceMs(): number | undefined {
    return this.#id === 0n ? undefined : this.#sinceMs;
  }

  /** Whether this server has caught up with the journal, and has been in contact with it since. */
  get isCurrent(): boolean {
    return this.#isCurrent;
  }

  /** Records a term from the journal. An earlier term than the latest is ignored. */
  observe({ term, holder }: JournalTerm): void {
    if (term <= this.#latest.term) return;
    // Step down first if this server also holds the new term, so that the leader's tasks restart.
    if (this.isSelf && holder === this.#id) this.#set(0n);
    this.#latest = { term, holder };
    this.#update();
  }

  /**
   * Marks this server as caught up. Call it when the server has applied everything up to a journal head that it has
   * just read.
   */
  caughtUp(): void {
    this.#isCurrent = true;
    this.#update();
  }

  /** Reports no leader until `caughtUp` is called, and gives up the current term if this server holds it. */
  lose(): void {
    this.#isCurrent = false;
    this.#spentTerm = this.#latest.term;
    this.#update();
  }

  #update(): void {
    const { term, holder } = this.#latest;
    const isSpent = holder === this.#local.memberId && term <= this.#spentTerm;
    this.#set(this.#isCurrent && !isSpent ? holder : 0n);
  }

  #set(id: bigint): void {
    if (id === this.#id) return;

    const { clock, log } = this.#local.ports;
    const { counters, events } = this.#local;
    if (id === 0n) log.info("lost leader", { "leader-id": formatId(this.#id), term: this.term });
    else {
      log.info("elected leader", { "leader-id": formatId(id), term: this.term });
      counters.leaderChanges.inc();
      events.leaderElected.emit();
    }

    this.#id = id;
    this.#sinceMs = clock.wallMs();
    events.leaderChanged.emit();
  }
}
