/** Connects the invariant checks to a simulated cluster: to its clock, network, hosts and clients. */
import type { Member } from "@etcd-ts/server";
import type { Network } from "../../cluster/network.ts";
import type { HostObserver } from "../../cluster/simulated-host.ts";
import type { WitnessSimulation } from "../../cluster/witness-simulation.ts";
import type { World } from "../../cluster/world.ts";
import type { Complain } from "../bugs.ts";
import type { AnyCall } from "../v3/history.ts";
import { LeasePromises } from "./lease-promises.ts";
import { RaftInvariants } from "./raft-invariants.ts";

/** Maximum number of violations to report. One broken invariant usually breaks again at every later message. */
const complaintsMax = 50;

/** The parts of a simulation that the invariant checks observe. */
export interface ClusterInvariantsParts {
  readonly world: World;
  readonly network: Network;
  readonly witness: WitnessSimulation | undefined;
  /** Whether the members run on a journal, to which only the checks of leases apply. */
  readonly isOnJournal: boolean;
  readonly complain: Complain;
}

/** The invariant checks of one simulated cluster. */
export class ClusterInvariants {
  readonly #parts: ClusterInvariantsParts;
  #raft: RaftInvariants | undefined;
  #leases: LeasePromises | undefined;
  #complaintCount = 0;

  constructor(parts: ClusterInvariantsParts) {
    this.#parts = parts;
    this.#beginHistory();

    parts.network.sendListeners.push((host, message) => this.#raft?.sent(host, message));
    parts.world.afterEvent = () => this.#raft?.afterEvent();
  }

  /** Returns the observer to give to the host with this index. */
  observerOf(host: number): HostObserver {
    return {
      started: (member, disk) => {
        this.#follow(member);
        this.#raft?.started(host, member, disk);
      },
      ending: () => this.#raft?.ending(host),
    };
  }

  /** Records a client's call that has been sent, or that has returned. */
  called(call: AnyCall): void {
    this.#leases?.called(call);
  }

  /** Ends the checks of leases, before a fault that loses acknowledged writes on purpose. */
  stopCheckingLeases(): void {
    this.#leases?.stop();
  }

  #follow(member: Member): void {
    // A forced start may discard entries that other members have committed, and renewals with them.
    if (member.options.forceNewCluster === true) this.#beginHistory();
    this.#leases?.follow(member);
  }

  #beginHistory(): void {
    const { witness, isOnJournal } = this.#parts;
    const complain = (text: string) => {
      if (++this.#complaintCount <= complaintsMax) this.#parts.complain(text);
    };

    this.#leases = new LeasePromises(complain);
    if (!isOnJournal) this.#raft = new RaftInvariants((leader) => witness?.supports(leader) === true, complain);
  }
}
