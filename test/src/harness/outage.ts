/** Recognizes outage errors: those of a member that is down, is stopping or has no leader. */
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

/** Returns whether a grpc-js error indicates that the member was temporarily unable to serve. */
export function isOutage({ code, details }: Message): boolean {
  return outageCodes.includes(code) || outageTexts.get(code)?.test(details) === true;
}
