/** Proposes requests for the v2 handlers, and converts a proposal's error into a `V2Failure`. */

import { EtcdError, type Request } from "@etcd-ts/proto";
import type { IsAwaited } from "../../member/index.ts";
import type { V2Result } from "../../state/v2/index.ts";
import type { V2Member } from "./v2-member.ts";

/**
 * Proposes a request. If the member cannot serve it now, resolves to a v2 internal error whose `cause` is the member's
 * error message.
 */
export function propose(request: Request, member: V2Member, isAwaited?: IsAwaited): Promise<V2Result> {
  return member.propose(request, isAwaited).catch(asFailure);
}

/** Converts an error to the failure that clients see. Rethrows an error that is not meant for clients. */
export function asFailure(error: unknown): V2Result {
  if (!(error instanceof EtcdError)) throw error;
  return { failure: { code: 300, cause: error.message, index: 0 } };
}
