/** All invariants of a simulated cluster. Every server process reports its members to them. */
import type { Message, Storage } from "@etcd-ts/raft";
import type { Member } from "@etcd-ts/server";
import { type FakeDisk, MemberCluster } from "@etcd-ts/server/testing";
import type { Complain } from "../bugs.ts";
import type { AnyCall } from "../v3/history.ts";
import { checkAtMostOnce } from "./at-most-once.ts";
import { checkCatchUps } from "./catch-up-checks.ts";
import { checkCompactions, checkHashes } from "./compaction-checks.ts";
import { Histories, type Origin } from "./histories.ts";
import type { WitnessSupport } from "./leadership.ts";
import { LeasePromises } from "./lease-promises.ts";
import { ObservedMember } from "./observed-member.ts";
import { RaftInvariants } from "./raft-invariants.ts";
import { StorageChecks } from "./storage-checks.ts";

/** Maximum number of violations to report. One broken invariant usually breaks again at every later message. */
const complaintsMax = 50;

/** The checks of one run of a member on Raft, which its process drives. */
export interface Observation {
  /** Checks a Raft message that the member is sending. */
  sent(message: Message): void;
  /** Checks the stored state after a graceful shutdown. */
  stopped(): void;
  /** Observes the member for the last time. */
  end(): void;
  isAheadOfDisk(): boolean;
}

/** The disk and the data of a member that has just started. Only a member on Raft has an in-memory log. */
interface StartedOn {
  readonly disk: FakeDisk;
  readonly origin: Origin;
  readonly raftLog?: Pick<Storage, "firstIndex"> | undefined;
  /** The revisions of the compactions that the member has resumed, according to its log. */
  readonly resumedRevisions: ReadonlySet<unknown>;
}

/** The invariant checks of one simulated cluster. */
export class ClusterInvariants {
  /** By default, the witness counts for a leader that has seen its own record. A model that has the records can say. */
  witnessSupports: WitnessSupport = ({ leader, term }) => leader.heldWitnessTerms.has(term);
  readonly #complain: Complain;
  readonly #histories: Histories;
  /** The checks that run after each event, one function for each running member. */
  readonly #afterEvent = new Set<() => void>();
  #leases: LeasePromises;

  constructor(complain: Complain) {
    let count = 0;
    this.#complain = (text) => {
      if (++count <= complaintsMax) complain(text);
    };
    this.#leases = new LeasePromises(this.#complain);
    this.#histories = new Histories(() => new RaftInvariants((leader) => this.witnessSupports(leader), this.#complain));
  }

  /** Starts checking a member. Returns undefined on a journal, where Raft and the WAL are not checked. */
  started(member: Member, { disk, origin, raftLog, resumedRevisions }: StartedOn): Observation | undefined {
    // A forced start may discard entries that other members have committed, and renewals with them.
    if (member.options.forceNewCluster === true) this.#leases = new LeasePromises(this.#complain);
    this.#leases.follow(member);
    checkAtMostOnce(member, this.#complain);
    checkCompactions(member, this.#complain);
    checkHashes(member, resumedRevisions, this.#complain);
    if (!(member.cluster instanceof MemberCluster)) return undefined;

    const observed = new ObservedMember(member, disk);
    const storage = new StorageChecks(observed, disk, this.#complain);
    const checkCatchUp = raftLog && checkCatchUps(raftLog, (text) => this.#complain(`${observed.name} ${text}`));
    const raft = this.#histories.of(member, origin);
    raft.started(observed);
    storage.onSegmentBegun = () => raft.checkWal(observed, disk);

    const check = () => {
      raft.afterEvent(observed);
      storage.afterEvent();
    };
    this.#afterEvent.add(check);

    return {
      sent: (message) => {
        raft.sent(observed, message);
        checkCatchUp?.(message);
      },
      stopped: () => storage.stopped(),
      isAheadOfDisk: () => storage.isAheadOfDisk,
      end: () => {
        check();
        raft.checkWal(observed, disk);
        this.#afterEvent.delete(check);
        observed.endProcess();
      },
    };
  }

  /** Observes all members once an event is over. */
  afterEvent(): void {
    for (const check of this.#afterEvent) check();
  }

  /** Records a client's call that has been sent, or that has returned. */
  called(call: AnyCall): void {
    this.#leases.called(call);
  }

  /** Ends the checks of leases, before a fault that loses acknowledged writes on purpose. */
  stopCheckingLeases(): void {
    this.#leases.stop();
  }

  /** Records that the witness was copied, so that it can vote twice in every history so far. */
  witnessCopied(): void {
    this.#histories.forkAll();
  }
}
