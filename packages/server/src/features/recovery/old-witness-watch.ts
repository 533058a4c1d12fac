/**
 * Keeps a recovered cluster from serving beside another history, even if the two cannot reach each other (ADR 0033). Every member
 * reads the witnesses that recoveries have dropped, until an operator runs `etcdctl witness forget`.
 *
 * Invariants: a member that reads an old witness either finds its cluster's fence, or stops, or writes that fence. It writes only
 * after a quorum has confirmed its state.
 */
import type { doctorpb } from "@etcd-ts/proto";
import { assert } from "../../lib/assert.ts";
import { catchUp, type Member, recordAction } from "../../member/index.ts";
import type { OldWitness } from "../../state/membership/index.ts";
import { closeBreach, type FenceBreach, findBreach, folderOf, readToken, type WitnessPlace } from "../witness/index.ts";
import { signOfLifeMs, type WitnessPorts, withPlace } from "./consult-witness.ts";
import { judgeBreach } from "./supersession.ts";

/** The interval between checks. It is below `signOfLifeMs`, which is how long a later recovery waits for this cluster to stop. */
const checkIntervalMs = 10_000;
/** The delay before a check that continues the work of the previous one. */
const followUpMs = 1_000;

/** One member's watch of one old witness. */
export class OldWitnessWatch {
  readonly #member: Member;
  readonly #ports: WitnessPorts;
  readonly #witness: OldWitness;
  #dueMs = Number.NEGATIVE_INFINITY;
  #checking: Promise<void> | undefined;
  /** Whether the fence was in place when the witness was last read. Before the first read, this is what the cluster has recorded. */
  #isFenced: boolean;
  /** Why the last check has failed; empty if it has not. */
  #error = "";
  /** Why this watch has stopped the member; empty if it has not. */
  #stopCause = "";
  /** The first token of the survivor's original that was read, and the time from which an unchanged token shows that it is stopped. */
  #original: { readonly token: string; readonly stoppedAtMs: number } | undefined;

  constructor(member: Member, { ports, witness }: { ports: WitnessPorts; witness: OldWitness }) {
    this.#member = member;
    this.#ports = ports;
    this.#witness = witness;
    this.#isFenced = witness.pending === undefined;
  }

  /** The problem that the last check has left, if any. */
  get problem(): doctorpb.Problem | undefined {
    if (this.#stopCause !== "") return { message: this.#stopCause, command: "", loses: "", isCritical: true };
    if (this.#isFenced) return undefined;

    const { id, url } = this.#witness;
    const message =
      `its quorum recovery has not fenced the old witness yet${this.#error && ` (${this.#error})`}, so old members may be serving too. ` +
      `Make ${url} reachable. If it is lost for good, make sure that the old members are stopped, and run etcdctl witness forget ${folderOf(id)}`;
    return { message, command: "", loses: "", isCritical: false };
  }

  tick(): void {
    if (this.#ports.clock.nowMs() >= this.#dueMs) void this.check();
  }

  /** Checks the witness, or joins the check in progress. Never rejects. */
  check(): Promise<void> {
    const { clusterId, memberId } = this.#member;
    const { id: witnessId, url } = this.#witness;

    this.#checking ??= withPlace(this.#ports, { witnessId, url, clusterId, memberId }, (place) =>
      this.#enforce(place),
    ).then(
      (outcome) => this.#checked(outcome),
      (error: Error) => this.#member.fail(error),
    );
    return this.#checking;
  }

  /** Whether the member has stopped, or the cluster has changed or forgotten this witness. */
  get #isOver(): boolean {
    const { lifetime, membership } = this.#member;
    return lifetime.isOver || !membership.oldWitnesses.includes(this.#witness);
  }

  /** Reads the witness and acts on it. Resolves with the delay before the next check. */
  async #enforce(place: WitnessPlace): Promise<number> {
    const member = this.#member;
    const witness = this.#witness;

    const breach = await findBreach(place, witness);
    this.#isFenced = breach === undefined;
    if (breach === undefined) {
      if (witness.pending !== undefined) await this.#record("fenced");
      return checkIntervalMs;
    }

    const superseded = await judgeBreach(breach, { witness, disk: this.#ports.disk, directories: member.options });
    if (this.#isOver) return checkIntervalMs;
    if (superseded !== undefined) {
      this.#stopCause = superseded.cause;
      member.events.superseded.emit(superseded.stop);
      return checkIntervalMs;
    }

    if (witness.pending?.mayBeDrill === true && !(await this.#isOriginalStopped(place))) return followUpMs;
    return await this.#fence(place, breach);
  }

  async #fence(place: WitnessPlace, breach: FenceBreach): Promise<number> {
    const member = this.#member;

    // A member without a quorum must not stop another cluster. Its own may be given up, or have changed this witness.
    if (member.leaderId === 0n || (await catchUp(member)) !== undefined || this.#isOver) return followUpMs;

    const isClosed = await closeBreach(place, breach, this.#witness);
    if (isClosed && !member.lifetime.isOver) {
      const reason = `old members could serve with ${folderOf(breach.witnessId)}`;
      this.#ports.log.info("fenced the old witness", { url: this.#witness.url });
      recordAction(member, { action: "fence-witness", reason });
    }
    return followUpMs;
  }

  /** Returns whether the survivor's original has left its token alone for `signOfLifeMs`. If it has not, ends the drill's watch. */
  async #isOriginalStopped(place: WitnessPlace): Promise<boolean> {
    const { clock, log } = this.#ports;
    const { survivorId, url } = this.#witness;

    const startedMs = clock.nowMs();
    const token = await readToken({ ...place, memberId: survivorId });
    this.#original ??= { token, stoppedAtMs: clock.nowMs() + signOfLifeMs };
    if (token === this.#original.token) return startedMs >= this.#original.stoppedAtMs;

    if (await this.#record("forget"))
      log.warn("did not fence the witness: the original member is running, so this recovery is a drill", { url });
    return false;
  }

  /** On the leader, changes the cluster's record of this witness. Resolves with whether it has. */
  async #record(type: "fenced" | "forget"): Promise<boolean> {
    const { cluster, isLeader } = this.#member;
    const link = cluster.witness;
    assert(link !== undefined, "only a cluster with Raft has old witnesses");

    // The entry needs a majority, so it would block every write of a cluster that depends on its current witness.
    const hasMajority = link.epoch === 0 || link.role === "released";
    if (!isLeader || !hasMajority || this.#isOver) return false;
    return (await link.changeOld({ type, id: this.#witness.id })) === undefined;
  }

  #checked(outcome: number | Error): void {
    const { clock, log } = this.#ports;
    const error = outcome instanceof Error ? outcome.message : "";
    this.#checking = undefined;
    this.#dueMs = clock.nowMs() + (outcome instanceof Error ? checkIntervalMs : outcome);

    if (error !== "" && this.#error === "" && !this.#isOver) {
      const text = this.#isFenced
        ? "cannot read the old witness, so this member would not notice that another history was chosen; will retry"
        : "cannot fence the old witness, so old members could lead; will retry";
      log.warn(text, { url: this.#witness.url, folder: folderOf(this.#witness.id), error });
    }
    this.#error = error;
  }
}
