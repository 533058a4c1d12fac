/**
 * The retry policy, which follows etcd's Go client. A failed call is retried only if no member processed it, or if it
 * is read-only or idempotent and the member was unavailable. Any other retry could apply a request twice.
 */
import { grpcCodes, methodRulesOf } from "@etcd-ts/proto";
import { type ErrorCode, EtcdError } from "./etcd-error.ts";

const staleTokenCodes: ReadonlySet<ErrorCode> = new Set([
  ...(["invalidAuthToken", "userEmpty", "authOldRevision"] as const),
  ...(["authStoreInvalidToken", "authStoreUserEmpty", "authStoreOldRevision"] as const),
]);

const reloadCodes: ReadonlySet<ErrorCode> = new Set(["compacted", "futureRevision", "historyChanged"] as const);

const transientStatuses: ReadonlySet<number> = new Set([
  grpcCodes.unavailable,
  grpcCodes.internal,
  grpcCodes.canceled,
  grpcCodes.resourceExhausted,
  grpcCodes.deadlineExceeded,
  grpcCodes.aborted,
]);

/**
 * Whether logging in again would fix an error: the token has expired, predates a change of users or roles, or is
 * missing because authentication was enabled after the client connected.
 */
export function isStaleToken({ code }: EtcdError): boolean {
  return staleTokenCodes.has(code);
}

/** Whether a stream failed because of its member or its connection, so that another stream may work. */
export function isTransient({ code, grpc }: EtcdError): boolean {
  return code === "notSupportedForLearner" || transientStatuses.has(grpc);
}

/**
 * Whether a watch or a paged read cannot continue from its revision, so that its owner must read the current state
 * again.
 */
export function needsReload(error: unknown): boolean {
  return error instanceof EtcdError && reloadCodes.has(error.code);
}

/** Whether a call may be abandoned at an unresponsive member, because it can be repeated or resumed at another. */
export function isMovable(path: string): boolean {
  return methodRulesOf(path).retry !== "never";
}

/** Next step after a failed attempt. */
export type Remedy = "fail" | "retry" | "authenticate";

/** A failed attempt, and what is known about it. */
export interface Failure {
  readonly path: string;
  readonly error: EtcdError;
  /** Whether the request is known not to have been processed. */
  readonly isUnprocessed: boolean;
  /** Whether the request had a request ID. `resend-rules.ts` then decides on sending it again. */
  readonly hasRequestId?: boolean;
  readonly hasOtherMembers: boolean;
  readonly hasPassword: boolean;
}

/** Returns what to do after a failed attempt: fail the call, retry it, or log in again and then retry it. */
export function remedyFor({ path, error, isUnprocessed, hasRequestId, hasOtherMembers, hasPassword }: Failure): Remedy {
  const { code, grpc } = error;
  if (isUnprocessed) return grpc === grpcCodes.unavailable ? "retry" : "fail";
  if (isStaleToken(error) && hasPassword) return "authenticate";
  // Users or roles changed concurrently. The member rejected the request, so a retry cannot apply it twice.
  if (code === "authOldRevision") return "retry";
  if (code === "notSupportedForLearner") return hasOtherMembers ? "retry" : "fail";
  if (hasRequestId === true) return "fail";
  return grpc === grpcCodes.unavailable && methodRulesOf(path).retry === "repeat" ? "retry" : "fail";
}
