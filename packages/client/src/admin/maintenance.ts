/**
 * The care of a cluster. What concerns one member takes its `endpoint` in the options; without, any member is asked.
 */
import {
  AlarmAction,
  type AlarmMember,
  type AlarmType,
  grpcCodes,
  type HashKVResponse,
  type StatusResponse,
  services,
} from "@etcd-ts/proto";
import { checkCount, checkId, checkRecord, optionsCheck } from "../arguments/index.ts";
import { type Caller, type CallOptions, EtcdError, isStaleToken } from "../rpc/index.ts";

const { Maintenance: Methods } = services;
const checkHashOptions = optionsCheck({ revision: checkCount }, { rev: "use revision" });

/** Looks after members and their stores. */
export class Maintenance {
  readonly #caller: Caller;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Tells a member's version, size, leader and position in the log. */
  status(options?: CallOptions): Promise<StatusResponse> {
    return this.#caller.call(Methods.Status, {}, options);
  }

  /** Reads a member's whole store as a database file, piece by piece, as `etcdctl snapshot save` writes it. */
  async *snapshot(options?: CallOptions): AsyncGenerator<Uint8Array, void, undefined> {
    let leftBytes: number | undefined;
    for (let isRetry = false; ; isRetry = true) {
      const stream = this.#caller.stream(Methods.Snapshot, options);
      await stream.send({});
      stream.finish();
      try {
        for await (const { blob, remainingBytes } of stream) {
          leftBytes = remainingBytes;
          yield blob;
        }
        break;
      } catch (error) {
        // The next stream logs in again first.
        const canRetry = error instanceof EtcdError && isStaleToken(error) && this.#caller.hasPassword;
        if (!canRetry || isRetry || leftBytes !== undefined) throw error;
      }
    }
    if (leftBytes === undefined) throw new EtcdError({ grpc: grpcCodes.dataLoss, text: "the snapshot is empty" });
    if (leftBytes > 0) throw new EtcdError({ grpc: grpcCodes.dataLoss, text: `the snapshot lacks ${leftBytes} bytes` });
  }

  /** Gives the space of deleted keys back to the file system. */
  async defragment(options?: CallOptions): Promise<void> {
    await this.#caller.call(Methods.Defragment, {}, options);
  }

  /** Lists the alarms that are raised, by member. */
  async alarms(options?: CallOptions): Promise<readonly AlarmMember[]> {
    return (await this.#caller.call(Methods.Alarm, { action: AlarmAction.GET }, options)).alarms;
  }

  /** Ends an alarm; without one, all of them. */
  async disarm(alarm?: { readonly memberId: bigint; readonly alarm: AlarmType }, options?: CallOptions): Promise<void> {
    for (const { memberId, alarm: type } of alarm === undefined ? await this.alarms(options) : [checkAlarm(alarm)]) {
      const request = { action: AlarmAction.DEACTIVATE, memberId, alarm: type };
      await this.#caller.call(Methods.Alarm, request, options);
    }
  }

  /** Hashes a member's keys up to a revision, or all; members with the same data say the same. */
  async hashKeys(options: { readonly revision?: number } & CallOptions = {}): Promise<HashKVResponse> {
    return await this.#caller.call(Methods.HashKV, checkHashOptions(options), options);
  }

  /** Hands the lead over to another member; only the leader's own `endpoint` can. */
  async moveLeader(targetId: bigint, options?: CallOptions): Promise<void> {
    await this.#caller.call(Methods.MoveLeader, { targetId: checkId(targetId, "targetId") }, options);
  }
}

function checkAlarm(value: unknown): AlarmMember {
  const { memberId, alarm } = checkRecord(value, "alarm");
  return { memberId: checkId(memberId, "alarm.memberId"), alarm: checkCount(alarm, "alarm.alarm") as AlarmType };
}
