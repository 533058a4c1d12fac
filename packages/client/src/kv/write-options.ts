/** The options that only a write outside a transaction has: a guard and a TTL. */
import { grpcCodes } from "@etcd-ts/proto";
import { checkRecord, checkTtl, isRecord } from "../arguments/index.ts";
import { EtcdError } from "../rpc/index.ts";
import type { Condition } from "./condition.ts";
import type { PutOptions } from "./operations.ts";

/** The option that makes a write conditional. */
export interface GuardOptions {
  /**
   * A condition, such as `lock.guard`. If it does not hold, nothing is written and the call rejects with
   * `failedPrecondition`.
   */
  readonly guard?: Condition | undefined;
}

/** Options of a put outside a transaction. */
export interface WriteOptions extends PutOptions, GuardOptions {
  /**
   * Deletes the key after this many seconds, unless it is put again. The key gets a lease of its own, which is not
   * renewed.
   */
  readonly ttlSeconds?: number | undefined;
}

/** Returns the `guard` option. Null is an error, because the caller wanted a conditional write. */
export function checkGuard(options: GuardOptions | undefined): Condition | undefined {
  const guard = options?.guard;
  if (guard !== undefined) checkRecord(guard, "guard");
  return guard;
}

/** Returns the `ttlSeconds` option. Null is an error, because the caller wanted a key that expires. */
export function checkPutTtl(options: WriteOptions): number | undefined {
  if (!isRecord(options) || options["ttlSeconds"] === undefined) return undefined;
  if (options["lease"] !== undefined || options["keepsLease"]) {
    throw new TypeError(
      "ttlSeconds gives the key a lease of its own, so it cannot be combined with lease or keepsLease",
    );
  }
  return checkTtl(options["ttlSeconds"], "ttlSeconds");
}

/** Returns the error of a write whose guard does not hold. */
export function guardError(): EtcdError {
  return new EtcdError({ grpc: grpcCodes.failedPrecondition, text: "nothing was written: the guard does not hold" });
}
