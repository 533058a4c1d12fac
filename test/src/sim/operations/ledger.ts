/**
 * The first check of the operations model: no acknowledged write disappears without a command that announced the loss.
 *
 * Every write creates a key, so the keys of a member in revision order are its history. When a member acknowledges a write, its history
 * must hold all writes that were acknowledged before that one was sent. Otherwise there is a fork, which a command must have announced
 * at that very point. Even then, a volume gives up the writes that it has only if a person has accepted that.
 */
import type { Complain } from "../bugs.ts";
import type { Excuses } from "../excuses.ts";

/** The writes that a member has applied, oldest first. Writes are numbered in the order in which they were sent. */
export type History = readonly number[];

/** A write whose success a client has seen. */
export interface Acknowledgement {
  readonly write: number;
  /** The log index of the write, or a later one. */
  readonly index: number;
  /** The history of the member that responded. */
  readonly history: History;
  /** The name of that member. */
  readonly name: string;
  /** An object that identifies that member's volume. */
  readonly volume: object;
}

/** A command's statement that writes may be lost. */
export interface Announcement {
  /** The writes that it has promised to keep. */
  readonly kept: readonly number[];
  /** Whether the operator has also agreed that other members discard their writes. */
  readonly discardsOthers: boolean;
  /** The volume that the command ran on, and the acknowledged writes in its WAL. */
  readonly survivor?: { readonly volume: object; readonly writes: readonly number[] };
}

/** `sentCount` dates an event by the number of writes that were sent before it. */
type Dated<Event> = Event & { readonly sentCount: number };

/** The acknowledged writes and the announced losses of one run. */
export class Ledger {
  readonly acknowledged: Dated<Acknowledgement>[] = [];
  readonly #announcements: Dated<Announcement>[] = [];
  readonly #used = new Set<Announcement>();
  /** The last acknowledgement of each branch of the history. */
  #tips: Dated<Acknowledgement>[] = [];
  readonly #lastByVolume = new Map<object, Acknowledgement>();
  readonly #removed = new Set<object>();
  readonly #complain: Complain;
  readonly #excuses: Excuses;
  #sentCount = 0;

  constructor(complain: Complain, excuses: Excuses) {
    this.#complain = complain;
    this.#excuses = excuses;
  }

  /** Whether any loss has been announced. */
  get mayFork(): boolean {
    return this.#announcements.length > 0;
  }

  /** Returns the number of a write that is about to be sent. */
  nextWrite(): number {
    return this.#sentCount++;
  }

  /** Permits a fork that shares the kept writes, and none that is sent from now on. */
  announce(announcement: Announcement): void {
    this.#announcements.push({ ...announcement, sentCount: this.#sentCount });
  }

  /** Allows the member on a volume to lose its writes, because an operator has chosen that. */
  release(volume: object): void {
    this.#lastByVolume.delete(volume);
  }

  /** Notes that a person has removed the member on a volume, and then made it rejoin. */
  noteRemoval(volume: object): void {
    this.#removed.add(volume);
  }

  /** Records a successful write, and complains if its member lacks an earlier one. */
  acknowledge(acknowledgement: Acknowledgement): void {
    const { write, history, name, volume } = acknowledgement;
    const isMissing = (earlier: Acknowledgement) => !history.includes(earlier.write);
    if (isMissing(acknowledgement)) this.#complain(`${name} has lost the acknowledged write ${write} at once`);

    this.#tips = this.#tips.filter(isMissing);
    for (const tip of this.#tips)
      if (tip.sentCount <= write && this.#announcementsOf(tip.history, history).length === 0)
        this.#complain(`${name} has lost the acknowledged write ${tip.write}, and no command announced that`);

    const own = this.#lastByVolume.get(volume);
    if (own !== undefined && isMissing(own)) this.#checkDiscard(own, history);
    this.#removed.delete(volume);

    const dated = { ...acknowledgement, sentCount: this.#sentCount };
    this.acknowledged.push(dated);
    this.#tips.push(dated);
    this.#lastByVolume.set(volume, dated);
  }

  /** Complains about a member that has changed sides, unless a person agreed or it left its write to members that have it. */
  #checkDiscard({ write, name, volume, history }: Acknowledgement, adopted: History): void {
    if (this.#announcementsOf(history, adopted).some(({ discardsOthers }) => discardsOthers)) return;

    const hasHeir = this.#announcements.some(
      ({ survivor }) => survivor?.writes.includes(write) && survivor.volume !== volume,
    );
    if (this.#removed.has(volume)) this.#excuses.count("change of sides after a manual removal");
    else if (hasHeir) this.#excuses.count("change of sides after a rival recovery that kept the member's writes");
    else this.#complain(`${name} has discarded the acknowledged write ${write}, and nobody agreed to that`);
  }

  /** Returns the announcements that cover the fork between two histories, and counts each once. */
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
