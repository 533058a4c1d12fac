/**
 * The first check of the operations model: no acknowledged write disappears, unless a command has announced the loss or
 * a `BlindSpot` explains it.
 *
 * Every write creates a key, so the keys of a member in revision order are its history. When a member acknowledges a
 * write, its history must contain all writes that were acknowledged before that write was sent. Otherwise the history
 * has forked, and a command must have announced a loss at exactly that point. Even then, a member may discard the
 * writes on its volume only if an operator has accepted that loss.
 */
import type { Complain } from "../../checks/bugs.ts";
import type { Excuses } from "../../checks/excuses.ts";

/** The revision above which a cluster continues after its first recovery. */
const raisedRevisionMin = 1_000_000_000;

/** The writes that a member has applied, oldest first. Writes are numbered in the order in which they were sent. */
export type History = readonly number[];

/** A write whose success a client has seen. */
export interface Acknowledgement {
  readonly write: number;
  /** The log index of the write, or a later one. */
  readonly index: number;
  /** The writes that the acknowledging member has applied, oldest first. */
  readonly history: History;
  /** The name of the member that acknowledged the write. */
  readonly name: string;
  /** An object that identifies the acknowledging member's volume. */
  readonly volume: object;
  /** An object that identifies the acknowledging member's process. */
  readonly process?: object;
}

/** The data loss that an `etcdutl` command has reported as possible. */
export interface Announcement {
  /** The numbers of the writes that the `etcdutl` command has promised to keep. */
  readonly kept: readonly number[];
  /** Whether the operator has also agreed that other members discard their writes. */
  readonly discardsOthers: boolean;
  /** The volume on which `etcdutl recover` ran, and the acknowledged writes in that volume's WAL. */
  readonly survivor?: { readonly volume: object; readonly writes: readonly number[] };
}

/** A fault that no member could notice in time to prevent a fork of the history. */
export interface BlindSpot {
  /** The name under which the fault is counted if it causes the history to fork. */
  readonly name: string;
  /** Returns whether the fault explains a history fork in which one branch begins with the write numbered `write`. */
  covers(write: number): boolean;
}

/** An event with a logical timestamp: `sentCount` is the number of writes that were sent before the event. */
type Dated<Event> = Event & { readonly sentCount: number };

/** Records the acknowledged writes of one run, and the data losses that `etcdutl` commands have announced. */
export class Ledger {
  readonly acknowledged: Dated<Acknowledgement>[] = [];
  readonly #announcements: Dated<Announcement>[] = [];
  readonly #blindSpots: BlindSpot[] = [];
  readonly #used = new Set<Announcement | BlindSpot>();
  /** The last acknowledgement of each branch of the history. */
  #tips: Dated<Acknowledgement>[] = [];
  readonly #lastByVolume = new Map<object, Acknowledgement>();
  readonly #writeByRevision = new Map<number, number>();
  readonly #removed = new Set<object>();
  readonly #complain: Complain;
  readonly #excuses: Excuses;
  #sentCount = 0;

  constructor(complain: Complain, excuses: Excuses) {
    this.#complain = complain;
    this.#excuses = excuses;
  }

  /**
   * Whether the history may fork: a data loss has been announced, or a fault that no member could notice (`BlindSpot`)
   * has excused a fork.
   */
  get mayFork(): boolean {
    return this.#announcements.length > 0 || this.#used.size > 0;
  }

  /** The number of writes that have been sent. */
  get sentCount(): number {
    return this.#sentCount;
  }

  /** Returns the number of a write that is about to be sent. */
  nextWrite(): number {
    return this.#sentCount++;
  }

  /**
   * Records an announced data loss. It permits a history fork whose branches share all writes in `announcement.kept`,
   * but share no write that is sent after this call.
   */
  announce(announcement: Announcement): void {
    this.#announcements.push({ ...announcement, sentCount: this.#sentCount });
  }

  /**
   * Records a fault that no member could notice in time, so that the history forks that it explains are not reported as
   * violations.
   */
  excuse(blindSpot: BlindSpot): void {
    this.#blindSpots.push(blindSpot);
  }

  /** Allows the member on `volume` to lose its writes, because an operator has agreed to discard them. */
  release(volume: object): void {
    this.#lastByVolume.delete(volume);
  }

  /** Records that an operator has removed the member on `volume`, and then made it rejoin. */
  noteRemoval(volume: object): void {
    this.#removed.add(volume);
  }

  /** Records an acknowledged write, and reports a violation if its member lacks an earlier acknowledged write. */
  acknowledge(acknowledgement: Acknowledgement): void {
    const { write, history, name, volume } = acknowledgement;
    const isMissing = (earlier: Acknowledgement) => !history.includes(earlier.write);
    if (isMissing(acknowledgement)) this.#complain(`${name} has lost the acknowledged write ${write} at once`);

    this.#tips = this.#tips.filter(isMissing);
    for (const tip of this.#tips) {
      if (tip.sentCount > write || this.#announcementsOf(tip.history, history).length > 0) continue;
      if (!this.#isInBlindSpot(tip.history, history))
        this.#complain(`${name} has lost the acknowledged write ${tip.write}, and no command announced that`);
    }

    const own = this.#lastByVolume.get(volume);
    if (own !== undefined && isMissing(own)) this.#checkDiscard(own, acknowledgement);
    this.#removed.delete(volume);

    const dated = { ...acknowledgement, sentCount: this.#sentCount };
    this.acknowledged.push(dated);
    this.#tips.push(dated);
    this.#lastByVolume.set(volume, dated);
  }

  /**
   * Reports a violation if two acknowledged writes have one revision, because a watcher would miss the second. That
   * holds even after an announced loss, but not after a fault that no member could notice.
   */
  checkRevision(write: number, revision: number): void {
    const earlier = this.#writeByRevision.get(revision);
    this.#writeByRevision.set(revision, write);
    if (earlier === undefined || this.#blindSpots.length > 0) return;

    if (revision > raisedRevisionMin && this.#announcements.length >= 2)
      this.#excuses.count("revision that two rival recoveries use");
    else this.#complain(`the acknowledged writes ${earlier} and ${write} both have revision ${revision}`);
  }

  /** Allows the revisions so far to be used again, because no disk remembers them. */
  forgetRevisions(): void {
    this.#writeByRevision.clear();
  }

  /**
   * Reports a violation if a member has switched to the other branch of a fork, and so discarded an acknowledged write,
   * unless an operator agreed to the loss or a known fault explains it.
   */
  #checkDiscard({ write, name, volume, history, process }: Acknowledgement, next: Acknowledgement): void {
    if (this.#announcementsOf(history, next.history).some(({ discardsOthers }) => discardsOthers)) return;

    const hasHeir = this.#announcements.some(
      ({ survivor }) => survivor?.writes.includes(write) && survivor.volume !== volume,
    );
    if (this.#removed.has(volume)) this.#excuses.count("change of sides after a manual removal");
    else if (hasHeir) this.#excuses.count("change of sides after a rival recovery that kept the member's writes");
    else if (process !== next.process && this.#isInBlindSpot(history, next.history))
      this.#excuses.count("silent change of sides after such a loss, by a member that has restarted since its write");
    else this.#complain(`${name} has discarded the acknowledged write ${write}, and nobody agreed to that`);
  }

  /**
   * Returns whether a `BlindSpot` explains the fork between two histories. A blind spot is counted as an excuse the
   * first time that it is used.
   */
  #isInBlindSpot(left: History, right: History): boolean {
    const forkAt = left.findIndex((write, at) => right[at] !== write);
    const firstWrites = [left, right].flatMap((history) => history[forkAt] ?? []);
    const blindSpot = this.#blindSpots.find(({ covers }) => firstWrites.some(covers));
    if (blindSpot === undefined) return false;

    if (!this.#used.has(blindSpot)) this.#excuses.count(blindSpot.name);
    this.#used.add(blindSpot);
    return true;
  }

  /**
   * Returns the announced data losses that explain the fork between two histories. Each is counted as an excuse the
   * first time that it is used.
   */
  #announcementsOf(left: History, right: History): Announcement[] {
    const shared = left.filter((write, at) => right[at] === write);
    const covering = this.#announcements.filter(
      ({ kept, sentCount }) =>
        shared.every((write) => write < sentCount) && kept.every((write) => shared.includes(write)),
    );

    for (const announcement of covering) {
      if (!this.#used.has(announcement)) this.#excuses.count("announced loss of writes");
      this.#used.add(announcement);
    }
    return covering;
  }
}
