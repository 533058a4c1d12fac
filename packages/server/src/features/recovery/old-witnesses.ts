/**
 * Runs a member's watch of each witness that a quorum recovery has fenced or may fence (ADR 0033), and reports their
 * problems.
 */
import type { doctorpb, witnesspb } from "@etcd-ts/proto";
import { within } from "../../lib/wait.ts";
import type { Member, Service } from "../../member/index.ts";
import type { OldWitness } from "../../state/membership/index.ts";
import { folderOf, trackForcedReplay, type WitnessOptions } from "../witness/index.ts";
import type { WitnessPorts } from "./consult-witness.ts";
import { OldWitnessWatch, slowReadMs } from "./old-witness-watch.ts";

/** The service that watches all old witnesses of a member's cluster. It does nothing in a cluster that has none. */
export class OldWitnesses implements Service {
  readonly #member: Member;
  readonly #ports: WitnessPorts;
  /** A change of an old witness replaces its object in the membership, and so begins a new watch. */
  readonly #watches = new WeakMap<OldWitness, OldWitnessWatch>();
  readonly #isForcing: () => boolean;

  constructor(member: Member, witness: WitnessOptions | undefined) {
    this.#member = member;
    this.#ports = { ...member.ports, witness };
    this.#isForcing = trackForcedReplay(member);
  }

  tick(): void {
    for (const watch of this.#currentWatches()) watch.tick();
  }

  /**
   * Returns whether the cluster's claim to a witness is confirmed. It is `unconfirmed` unless that witness is being
   * watched.
   */
  confirmationOf(id: bigint): OldWitnessWatch["confirmation"] {
    const witness = this.#member.membership.oldWitnesses.find((one) => one.id === id);
    return (witness && this.#watches.get(witness)?.confirmation) ?? "unconfirmed";
  }

  /** Checks the old witnesses now, and resolves with their problems, for `etcdctl doctor`. */
  async problems(): Promise<doctorpb.Problem[]> {
    await this.#checkAll();
    return this.#currentWatches().flatMap(({ problem }) => problem ?? []);
  }

  /** Checks the old witnesses now, and resolves with each one's state on this member, for `etcdctl witness status`. */
  async status(): Promise<witnesspb.OldWitness[]> {
    await this.#checkAll();

    return this.#member.membership.oldWitnesses.map((witness) => {
      const problem = this.#watches.get(witness)?.failure ?? "";
      return { url: witness.url, folder: folderOf(witness.id), problem };
    });
  }

  async #checkAll(): Promise<void> {
    const checks = this.#currentWatches().map((watch) => watch.check());
    if (checks.length > 0) await within(this.#ports.clock, slowReadMs, Promise.all(checks));
  }

  #currentWatches(): OldWitnessWatch[] {
    const member = this.#member;
    const { membership } = member;
    if (this.#isForcing() || membership.oldWitnesses.length === 0) return [];

    // A member that replays the log from before its own addition could find a witness that was forgotten since.
    if (membership.member(member.memberId) === undefined) return [];

    return membership.oldWitnesses.map((witness) => {
      const watch = this.#watches.get(witness) ?? new OldWitnessWatch(member, this.#ports, witness);
      this.#watches.set(witness, watch);
      return watch;
    });
  }
}
