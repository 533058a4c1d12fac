/** The client for etcd's Maintenance service. */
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
import { type Caller, type CallOptions, callUsage, EtcdError, isStaleToken } from "../rpc/index.ts";
import { type AdminCall, adminCall } from "./admin-call.ts";

const { Maintenance: Methods } = services;
const checkHashOptions = optionsCheck({ revision: checkCount }, { rev: "use revision" });

/**
 * Maintenance operations on members. Pass `endpoint` in the options to address a specific member; without it, any
 * member may be used.
 */
export class Maintenance {
  readonly #caller: Caller;
  readonly #call: AdminCall;

  constructor(caller: Caller) {
    this.#caller = caller;
    this.#call = adminCall(caller);
  }

  /** Returns a member's version, database size, leader and Raft index. */
  status(options?: CallOptions): Promise<StatusResponse> {
    return this.#call(Methods.Status, {}, options);
  }

  /**
   * Streams a snapshot of a member's database in chunks. Concatenated, they are the file that `etcdctl snapshot save`
   * writes.
   */
  async *snapshot(options?: CallOptions): AsyncGenerator<Uint8Array, void, undefined> {
    this.#caller.warnings.checkUnused(options, callUsage("snapshot"));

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
        // Retry once if the token was stale and no data has arrived yet. The new stream logs in again first.
        const canRetry = error instanceof EtcdError && isStaleToken(error) && this.#caller.hasPassword;
        if (!canRetry || isRetry || leftBytes !== undefined) throw error;
      }
    }
    if (leftBytes === undefined) throw new EtcdError({ grpc: grpcCodes.dataLoss, text: "the snapshot is empty" });
    if (leftBytes > 0) throw new EtcdError({ grpc: grpcCodes.dataLoss, text: `the snapshot lacks ${leftBytes} bytes` });
  }

  /** Defragments a member's database, which returns free space to the file system. */
  async defragment(options?: CallOptions): Promise<void> {
    await this.#call(Methods.Defragment, {}, options);
  }

  /** Lists the active alarms, each with the id of its member. */
  async alarms(options?: CallOptions): Promise<readonly AlarmMember[]> {
    return (await this.#call(Methods.Alarm, { action: AlarmAction.GET }, options)).alarms;
  }

  /** Disarms the given alarm, or all active alarms if none is given. */
  async disarm(alarm?: { readonly memberId: bigint; readonly alarm: AlarmType }, options?: CallOptions): Promise<void> {
    for (const { memberId, alarm: type } of alarm === undefined ? await this.alarms(options) : [checkAlarm(alarm)]) {
      const request = { action: AlarmAction.DEACTIVATE, memberId, alarm: type };
      await this.#call(Methods.Alarm, request, options);
    }
  }

  /**
   * Hashes a member's key-value history up to `revision` (default: the latest). Members with the same data return the
   * same hash.
   */
  async hashKeys(options: { readonly revision?: number } & CallOptions = {}): Promise<HashKVResponse> {
    return await this.#call(Methods.HashKV, checkHashOptions(options), options);
  }

  /** Transfers leadership to the member `targetId`. The request must go to the leader: pass its `endpoint`. */
  async moveLeader(targetId: bigint, options?: CallOptions): Promise<void> {
    await this.#call(Methods.MoveLeader, { targetId: checkId(targetId, "targetId") }, options);
  }
}

function checkAlarm(value: unknown): AlarmMember {
  const { memberId, alarm } = checkRecord(value, "alarm");
  return { memberId: checkId(memberId, "alarm.memberId"), alarm: checkCount(alarm, "alarm.alarm") as AlarmType };
}
