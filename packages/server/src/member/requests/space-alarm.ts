/**
 * Raises this member's NOSPACE alarm when the quota rejects a request. Rejections are cheap, so clients can retry at a
 * high rate while the disk is nearly full. The alarm is therefore proposed once, not once per rejected request.
 */
import { AlarmRequest, AlarmType } from "@etcd-ts/proto";
import type { Alarms } from "../../state/alarm/index.ts";
import type { Propose } from "./proposer.ts";

/** The subset of `Member` needed to raise the alarm. */
export interface SpaceAlarmMember {
  readonly alarms: Alarms;
  readonly memberId: bigint;
  readonly propose: Propose;
}

/** Raises the NOSPACE alarm, with at most one proposal in flight. */
export class SpaceAlarm {
  readonly #member: SpaceAlarmMember;
  #isProposed = false;

  constructor(member: SpaceAlarmMember) {
    this.#member = member;
  }

  /** Proposes the alarm unless it is already active or in flight. Does not wait for the result. */
  raise(): void {
    const { alarms, memberId } = this.#member;
    if (this.#isProposed || alarms.get(AlarmType.NOSPACE).some((one) => one.memberId === memberId)) return;

    this.#isProposed = true;
    const request = AlarmRequest.create({ action: 1, memberId, alarm: AlarmType.NOSPACE });
    this.#member.propose("alarm", AlarmRequest.encode(request), () => {
      this.#isProposed = false;
    });
  }
}
