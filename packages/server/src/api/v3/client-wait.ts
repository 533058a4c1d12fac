/**
 * Tells a proposal whether its client is still waiting, so that a write is not delayed or retried for a client that has
 * given up.
 */
import type { IsAwaited } from "../../member/index.ts";
import type { CallPeer } from "./caller.ts";

/** Returns a function that reports whether the client of a call still waits for the response. */
export function clientWaitOf(call: { readonly cancelled: boolean; readonly peer: CallPeer }): IsAwaited {
  return (isLate) => !call.cancelled && !(isLate && call.peer.gateway?.hasLeft?.() === true);
}
