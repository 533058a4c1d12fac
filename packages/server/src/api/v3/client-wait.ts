/** Connects a call to its proposal, so that a write is not delayed or repeated for a client that has given up. */
import type { IsAwaited } from "../../member/index.ts";
import type { CallPeer } from "./caller.ts";

/** Returns a function that reports whether the client of a call still waits for the response. */
export function clientWaitOf(call: { readonly cancelled: boolean; readonly peer: CallPeer }): IsAwaited {
  return () => {
    if (call.cancelled) return false;

    // Only the outer call may cancel a nested call, because the outer call's cleanup must run even after the client has left.
    const { isNested, gateway } = call.peer;
    return isNested === true || gateway?.hasLeft?.() !== true;
  };
}
