/** Classifies a failed call by its error: it had no effect, or its outcome is unknown. */
import { type EtcdErrorCode, errorCodeOfText } from "@etcd-ts/proto";
import type { AnyCall } from "./history.ts";

/** The errors after which a call may have taken effect, or may still do so. */
const unknown: ReadonlySet<string> = new Set([
  "timeout",
  "deadlineExceeded",
  "contextDeadlineExceeded",
  "contextCanceled",
  "stopped",
  "noLeader",
  "leaderChanged",
  "timeoutDueToLeaderFail",
  "timeoutDueToConnectionLost",
]);

/** The outcome of a call: done, refused or unknown. */
export type CallEnd = "done" | "unknown" | "refused";

/** Classifies a call by its response. */
export function endOf(call: AnyCall): CallEnd {
  if (call.response !== undefined) return "done";
  const code = errorOf(call);
  return code === undefined || unknown.has(code) ? "unknown" : "refused";
}

/** Returns the code of a call's error, or undefined if the call has no error or its text is not a known etcd error. */
export function errorOf(call: AnyCall): EtcdErrorCode | undefined {
  return call.error === undefined ? undefined : errorCodeOfText(call.error);
}

/**
 * Returns whether an error's text reports a timeout, a cancellation, a leader change, or the lack of a leader or a
 * running member.
 */
export function isUnavailable(text: string): boolean {
  return unknown.has(errorCodeOfText(text) ?? "");
}
