/** Describes a failed login for `etcdctl doctor`. It states what the member responded, and infers nothing more. */
import { EtcdError } from "@etcd-ts/client";
import { grpcCodes } from "@etcd-ts/proto";
import { reasonOf } from "../contacts.ts";

const callersFaults: readonly number[] = [
  grpcCodes.invalidArgument,
  grpcCodes.unauthenticated,
  grpcCodes.permissionDenied,
];

/** Returns whether a member has refused the caller's credentials, which says nothing about its health. */
export function isCallersFault(error: unknown): boolean {
  return error instanceof EtcdError && (callersFaults.includes(error.grpc) || error.code === "noPasswordUser");
}

/** Returns the summary for running members at which a login failed for a reason other than the credentials. */
export function describeFailedLogins(
  failures: readonly { readonly endpoint: string; readonly error: unknown }[],
): string {
  const facts = failures.map(
    ({ endpoint, error }) => `A member runs at ${endpoint}, but the login failed (${reasonOf(error)}).`,
  );
  const advice = failures.every(({ error }) => reportsNoLeader(error))
    ? "Start or reconnect the other voters. If that is impossible, see docs/disaster-recovery.md."
    : "The quorum was not checked. Read the member's log, and check that the other voters run.";
  return [...facts, advice].join(" ");
}

function reportsNoLeader(error: unknown): boolean {
  return error instanceof EtcdError && (error.code === "noLeader" || reportsNoLeader(error.cause));
}
