/** Request failures as return values. The MVCC store returns these from reads and writes instead of throwing. */
import type { EtcdErrorCode } from "@etcd-ts/proto";

/** The outcome of a request that fails with an `EtcdErrorCode`. */
export interface Failure {
  readonly error: EtcdErrorCode;
}

/** Creates a failure from the code of an etcd error. */
export function failure(error: EtcdErrorCode): Failure {
  return { error };
}

/** Returns whether an outcome is a failure rather than a result. */
export function isFailure(outcome: object): outcome is Failure {
  return "error" in outcome;
}
