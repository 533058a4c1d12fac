/**
 * Clears the NOSPACE alarm once every member is below its quota again (`--auto-disarm-nospace`). Runs on the leader. A
 * member that cannot be queried, because it is down or does not report its size, keeps the alarm active: it might be
 * the one that is full.
 *
 * Even without the flag, a member clears its own alarm if free pages were the cause, and no longer fill the quota.
 */

import { AlarmAction, AlarmRequest, AlarmType } from "@etcd-ts/proto";
import type { Counter } from "../../ports/index.ts";
import { formatId } from "../../state/membership/index.ts";
import type { MemberCore } from "../member-core.ts";
import { isFullOfFreePages, type SpaceFigures } from "./space-policy.ts";
import type { PeerSpace, SpaceReport } from "./space-report.ts";

const reasons = {
  unsupported: "runs a release that does not report its size; run etcdctl alarm disarm",
  unreachable: "is unreachable",
} as const;

/** Disarms the NOSPACE alarms of all members, including removed ones. */
export class AutoDisarm {
  readonly #core: MemberCore;
  readonly #requestPeers: () => Promise<readonly PeerSpace[]>;
  readonly #disarmed: Counter;
  #isChecking = false;
  /** Whether free pages explain this member's alarm; undefined while it has none. */
  isForFreePages: boolean | undefined;
  #loggedReason: string | undefined;

  constructor(core: MemberCore, requestPeers: () => Promise<readonly PeerSpace[]>) {
    this.#core = core;
    this.#requestPeers = requestPeers;
    this.#disarmed = core.local.ports.metrics.counter({
      name: "etcd_server_auto_disarm_total",
      help: "NOSPACE alarms that this member cleared automatically.",
    });
  }

  /**
   * Disarms an active NOSPACE alarm if every member is well below its quota. Call it about once a second; it never
   * rejects.
   */
  async check(own: SpaceReport): Promise<void> {
    const { alarms } = this.#core.state;
    const isLeader = this.#core.leader.isSelf;
    const { log } = this.#core.local.ports;
    const active = alarms.get(AlarmType.NOSPACE);

    if (active.length === 0) this.#loggedReason = undefined;
    if (active.length === 0 || this.#isChecking || !isLeader || !own.hasRoom) return;

    this.#isChecking = true;
    const reason = (await this.#requestPeers()).map(reasonToWait).find((one) => one !== undefined);
    if (reason === undefined) await Promise.all(active.map(({ memberId }) => this.#disarm(memberId)));
    else if (reason !== this.#loggedReason) log.warn("cannot disarm the NOSPACE alarm automatically", { reason });
    this.#loggedReason = reason;
    this.#isChecking = false;
  }

  /**
   * Derives the cause of this member's alarm when it first sees that alarm: in an entry, a snapshot, or its store after
   * a restart. Later figures would not do, because a compaction frees pages in a store that really was full.
   */
  observe(figures: SpaceFigures): void {
    this.isForFreePages = this.hasOwnAlarm ? (this.isForFreePages ?? isFullOfFreePages(figures)) : undefined;
  }

  /** Disarms this member's alarm if it was raised for free pages, and the store has room. Never rejects. */
  async checkOwn({ hasRoom }: SpaceReport): Promise<void> {
    if (this.isForFreePages !== true || !hasRoom || this.#isChecking) return;

    this.#isChecking = true;
    await this.#disarm(this.#core.local.memberId, "free pages no longer fill the quota");
    this.#isChecking = false;
  }

  /** Whether this member's own NOSPACE alarm is active. */
  get hasOwnAlarm(): boolean {
    const { state, local } = this.#core;
    return state.alarms.get(AlarmType.NOSPACE).some(({ memberId }) => memberId === local.memberId);
  }

  #disarm(memberId: bigint, reason = "every member is below its quota"): Promise<void> {
    const { log } = this.#core.local.ports;
    const request = AlarmRequest.create({ action: AlarmAction.DEACTIVATE, memberId, alarm: AlarmType.NOSPACE });
    return new Promise((resolve) => {
      this.#core.requests.propose("alarm", AlarmRequest.encode(request), (error) => {
        resolve();
        if (error !== undefined) return;
        this.#disarmed.inc();
        log.info(`disarmed the NOSPACE alarm: ${reason}`, { "member-id": formatId(memberId) });
      });
    });
  }
}

function reasonToWait({ id, report }: PeerSpace): string | undefined {
  if (typeof report === "string") return `member ${id} ${reasons[report]}`;
  return report.hasRoom ? undefined : `member ${id} is still at its quota`;
}
