/**
 * The `witness` check of `/readyz`. A rolling restart stops the next member when this one is ready, so a restarted
 * member passes only once it could take over. Load balancers also use `/readyz`, so the check passes if half of the
 * voters are serving without the other half. An outage of the witness store does not fail the check on a member that
 * has used the store since it started.
 */
import type { witnesspb } from "@etcd-ts/proto";
import { within } from "../../lib/wait.ts";
import type { Member } from "../../member/index.ts";
import { formatId } from "../../state/membership/index.ts";
import type { WitnessMonitor } from "./witness-monitor.ts";
import { connectedVoters, isInHalf, witnessSections } from "./witness-peers.ts";

const peerTimeoutMs = 4_000;

/**
 * The messages of a failed readiness check. `/readyz` is unauthenticated, so they name neither the witness store nor
 * its errors.
 */
const reasons = {
  unusable: 'this member cannot use the witness yet; run "etcdctl witness status"',
  unreleased: "the leader has not released the witness yet, so this member could not take over",
} as const;

/** Decides whether one member is ready, as far as the witness is concerned. */
export class WitnessReadiness {
  readonly #member: Member;
  #hasPassed = false;
  /** The in-flight request for the leader's report, which concurrent probes share. */
  #asking: Promise<witnesspb.WitnessReport | undefined> | undefined;

  constructor(member: Member) {
    this.#member = member;
  }

  /**
   * Resolves with the reason why the readiness check fails, or undefined if it passes. `monitor` is undefined until
   * `--witness-url` has taken effect.
   */
  async whyNotReady(monitor: WitnessMonitor | undefined): Promise<string | undefined> {
    const member = this.#member;
    if (!isInHalf(member)) return undefined;

    const reason = member.isLeader ? this.#asLeader(monitor) : await this.#asFollower(monitor);
    this.#hasPassed ||= reason === undefined;
    return reason;
  }

  /**
   * Returns why this member is not ready as the leader, or undefined if it is ready. A leader fails the check only
   * until its first witness update ends. Otherwise an outage of the witness store would leave no member ready.
   */
  #asLeader(monitor: WitnessMonitor | undefined): string | undefined {
    if (this.#hasPassed || monitor === undefined || monitor.hasUpdateFailed) return undefined;

    const role = this.#member.cluster.witness?.role;
    return role === "holding" || role === "released" ? undefined : reasons.unreleased;
  }

  async #asFollower(monitor: WitnessMonitor | undefined): Promise<string | undefined> {
    const member = this.#member;
    if (monitor === undefined || !monitor.isProven) return reasons.unusable;
    if (member.leaderId === 0n) return "no leader";

    this.#asking ??= this.#askLeader().finally(() => {
      this.#asking = undefined;
    });
    const report = await this.#asking;
    if (report === undefined) return "the leader does not respond";
    if (report.id !== formatId(monitor.setting.id)) return reasons.unusable;

    const connected = connectedVoters(member);
    const isInServingHalf =
      report.isDegraded &&
      connected.includes(member.leaderId) &&
      connected.length < member.membership.voters.length / 2;
    return report.isReleased || isInServingHalf ? undefined : reasons.unreleased;
  }

  async #askLeader(): Promise<witnesspb.WitnessReport | undefined> {
    const member = this.#member;
    const { leaderId, ports } = member;

    const last = await within(ports.clock, peerTimeoutMs, member.reportOf(leaderId, witnessSections.last));
    if (last?.state !== "unsupported") return last?.value;
    return (await within(ports.clock, peerTimeoutMs, member.reportOf(leaderId, witnessSections.checked)))?.value;
  }
}
