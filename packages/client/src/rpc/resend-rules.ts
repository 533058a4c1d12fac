/**
 * Decides how a write with a request ID continues after one of its attempts has failed (ADR 0037). A further attempt
 * under the same ID is always safe. The rules only ensure that no error is reported as a plain failure while another
 * attempt may take effect.
 */
import { auditRefusalText, grpcCodes, wireErrors } from "@etcd-ts/proto";
import type { EtcdError } from "./etcd-error.ts";

/**
 * The next step of a write.
 *
 * - `resend`: make another attempt, at the next member.
 * - `restart`: no attempt has had an effect, or can have one. Begin again without this ID.
 * - `fail`: report the attempt's error.
 * - `unknown`: report that the write may or may not have been applied.
 */
export type NextStep = "resend" | "restart" | "fail" | "unknown";

/** A failed attempt, and the state of its write. */
export interface FailedAttempt {
  readonly error: EtcdError;
  /** Whether the request of this attempt may have reached the log. */
  readonly isInDoubt: boolean;
  /** Whether that is so for an earlier attempt. */
  readonly wasInDoubt: boolean;
  /** Whether some member has not refused the write yet. */
  readonly hasUntriedMembers: boolean;
  /** Whether the write's deadline, or its time for retries, has passed. */
  readonly isOverdue: boolean;
}

/** The statuses with which a write can end although it is in the log. */
const doubtfulStatuses: ReadonlySet<number> = new Set([
  grpcCodes.unavailable,
  grpcCodes.deadlineExceeded,
  grpcCodes.canceled,
]);

/** Returns whether a member has refused a write for a reason of its own, so that another member may accept it. */
function isRefusedLocally({ code, message }: EtcdError): boolean {
  return code === "noLeader" || code === "replicaLoading" || message === auditRefusalText;
}

/** Returns whether a write that was sent, and failed with this error, may nevertheless take effect. */
export function leavesDoubt(error: EtcdError): boolean {
  const { code, grpc, message } = error;
  if (isRefusedLocally(error) || message.startsWith(wireErrors.writesPaused.text)) return false;
  // With `--compat 3.4`, a member reports its own timeout with the status Unknown.
  return doubtfulStatuses.has(grpc) || code === "deadlineExceeded";
}

/** Returns what to do after an attempt has failed with an error that is not the result of the request. */
export function nextStep(attempt: FailedAttempt): NextStep {
  const { error, isInDoubt, wasInDoubt, hasUntriedMembers, isOverdue } = attempt;
  if (isInDoubt) return isOverdue ? "fail" : "resend";

  // This attempt was refused. If it was the only one, the refusal is true of the whole write.
  if (!wasInDoubt) {
    if (error.code === "requestIdTooOld" || error.code === "requestIdUnsupported") return "restart";
    return isRefusedLocally(error) && hasUntriedMembers && !isOverdue ? "resend" : "fail";
  }

  // Another member may still have the result, or a leader.
  if (!isOverdue && hasUntriedMembers) return "resend";
  return error.code === "requestResultLost" ? "fail" : "unknown";
}
