/**
 * Pauses a member's writes after an operator has chosen its history over that of a cluster which may still run (ADR 0033). That cluster
 * stops only at its next read of the old witness, and the two must not commit at the same time.
 *
 * Invariant: the file `member/witness-takeover` exists from the operator's decision until the end of the pause, so a restart repeats it.
 */
import type { doctorpb } from "@etcd-ts/proto";
import { type Member, memberPaths, type Service } from "../../member/index.ts";
import { endTakeover, type Witness } from "../witness/index.ts";
import { signOfLifeMs } from "./consult-witness.ts";
import type { OldWitnesses } from "./old-witnesses.ts";

const reason = `a cluster with another history may be serving, until the old witness has shown for ${signOfLifeMs / 1000} s that it was given up`;

/** The services that know whether the cluster has claimed its witnesses. */
interface PauseParts {
  readonly witness: Pick<Witness, "hasUnrecordedFence">;
  readonly oldWitnesses: Pick<OldWitnesses, "claimStates">;
}

/** The pause of one member. It ends when the member has had a leader, and has found all its claims, for `signOfLifeMs`. */
export class WritePause implements Service {
  writePause: string | undefined = reason;
  readonly #member: Member;
  readonly #parts: PauseParts;
  /** The time from which `signOfLifeMs` counts. */
  #sinceMs: number;

  constructor(member: Member, parts: PauseParts) {
    this.#member = member;
    this.#parts = parts;
    this.#sinceMs = member.ports.clock.nowMs();
  }

  /** The pause as a problem for `doctor`, while it lasts. */
  get problems(): doctorpb.Problem[] {
    const remedy =
      this.#member.leaderId === 0n
        ? "That takes a majority of the members. If there is none, stop this one, and run etcdutl recover-quorum --accept-data-loss on it"
        : "Wait, unless a member cannot use that witness";
    const message = `writes are paused: ${reason}. ${remedy}`;
    return this.writePause === undefined ? [] : [{ message, command: "", loses: "", isCritical: false }];
  }

  start(): void {
    this.#member.ports.log.warn("writes are paused", { reason });
  }

  tick(): void {
    if (this.writePause === undefined) return;

    const { leaderId, ports, options, events } = this.#member;
    const { clock, disk, log } = ports;
    const { witness, oldWitnesses } = this.#parts;
    const { claimStates } = oldWitnesses;
    if (leaderId === 0n || witness.hasUnrecordedFence || claimStates.includes("unconfirmed"))
      this.#sinceMs = clock.nowMs();

    // A read that hangs may mean that the other cluster cannot read the witness either.
    if (clock.nowMs() < this.#sinceMs + signOfLifeMs || claimStates.includes("reading")) return;

    this.writePause = undefined;
    log.info("writes have resumed");
    events.writesResumed.emit();
    endTakeover({ disk, memberDir: memberPaths(options).member }).catch((error: Error) =>
      log.warn("failed to record the end of the pause, so the next start repeats it", { error: error.message }),
    );
  }
}
