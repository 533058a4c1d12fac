/** Failed outcomes, as values: applying and reading never throw for these. */
import type { EtcdErrorCode } from "@etcd-ts/proto";

/** The outcome of a request that fails with an error of the table. */
export interface Failure {
  readonly error: EtcdErrorCode;
}

/** Creates a failure from a code in the error table. */
export function failure(error: EtcdErrorCode): Failure {
  return { error };
}

/** Returns whether an outcome is a failure rather than a result. */
export function isFailure(outcome: object): outcome is Failure {
  return "error" in outcome;
}
