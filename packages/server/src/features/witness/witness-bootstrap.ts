/** Sets the witness from `--witness-url` on a cluster that has never had one, or the one that follows a recovery. */
import type { Member } from "../../member/index.ts";
import type { WitnessSetting } from "../../state/membership/index.ts";
import { WitnessError } from "./witness-place.ts";

const retryMs = 2_000;
/**
 * The extra delay before a follower's attempt. Followers try too, because the leader may lack the flag or the
 * credentials.
 */
const followerDelayMs = 10_000;

/**
 * Keeps trying to set a witness until the cluster has had one, apart from one that a recovery renews, or until the
 * store proves unsafe. Every attempt uses the same witness ID, so failures leave at most one folder behind.
 */
export class WitnessBootstrap {
  /** Why `--witness-url` has not taken effect; empty once the cluster has had a witness. */
  problem = "it has not been set yet";
  readonly #member: Member;
  readonly #setting: WitnessSetting;
  readonly #setFirst: (setting: WitnessSetting) => Promise<void>;
  /** When the next attempt is due; undefined before the first leader is known. */
  #dueMs: number | undefined;

  constructor(member: Member, setting: WitnessSetting, setFirst: (setting: WitnessSetting) => Promise<void>) {
    this.#member = member;
    this.#setting = setting;
    this.#setFirst = setFirst;
  }

  /** Starts an attempt to set the witness, if one is due. */
  tick(): void {
    const { ports, membership, leaderId, isLeader, options } = this.#member;
    if (this.problem === "") return;
    const renewed = options.terms?.recovery?.renewedWitness;
    if (renewed === undefined && membership.hadWitness) return this.#finish();
    if (leaderId === 0n) return;
    if (membership.witness !== undefined && membership.witness.id !== renewed?.id) return this.#finish();

    const nowMs = ports.clock.nowMs();
    this.#dueMs ??= nowMs;
    if (nowMs < this.#dueMs + (isLeader ? 0 : followerDelayMs)) return;
    this.#dueMs = Number.POSITIVE_INFINITY;
    this.#setFirst(this.#setting).catch((error: Error) => this.#failed(error));
  }

  #failed(error: Error): void {
    const { clock, log } = this.#member.ports;
    if (this.problem === "") return;
    // Never retry an unsafe store, because a store with a race condition would eventually pass the probe.
    if (!(error instanceof WitnessError && error.failure === "unsafe")) this.#dueMs = clock.nowMs() + retryMs;
    if (error.message !== this.problem) log.warn("cannot set the witness of --witness-url", { error: error.message });
    this.problem = error.message;
  }

  #finish(): void {
    const { membership, ports } = this.#member;
    this.problem = "";
    if (membership.witness?.url === this.#setting.url) return;
    const advice = 'use "etcdctl witness set" to change the witness';
    ports.log.warn("ignoring --witness-url, because the cluster has or had another witness", { advice });
  }
}
