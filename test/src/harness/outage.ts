/** Distinguishes the errors of a member that is down, stopping or without a leader from all others. */
import { status } from "@grpc/grpc-js";
import type { Message } from "./etcd-client.ts";

const outageCodes: readonly unknown[] = [status.UNAVAILABLE, status.DEADLINE_EXCEEDED, status.CANCELLED];

/** Map from a gRPC status code that does not always mean an outage to a pattern of the error messages that do. */
const outageTexts = new Map<unknown, RegExp>([
  [
    status.UNKNOWN,
    /^(context (deadline exceeded|canceled)|raft proposal dropped|(raft:|etcdserver: server) stopped|not a primary lessor)$/,
  ],
  [status.FAILED_PRECONDITION, /^etcdserver: not leader$/],
  // grpc-js reports these messages when the connection is closed or reset during a call.
  [status.INTERNAL, /^Received RST_STREAM with code (0\b|2 triggered by internal client error: .*(ECONNRESET|EPIPE))/],
]);

/** Returns whether an error of grpc-js shows that the member could not serve at the time. */
export function isOutage({ code, details }: Message): boolean {
  return outageCodes.includes(code) || outageTexts.get(code)?.test(details) === true;
}
