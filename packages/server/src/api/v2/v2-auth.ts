/**
 * Creates the store of v2 users and roles, and the guard that checks requests against them. All listeners and dialects
 * before v3 share one store and one guard.
 */
import type { Passwords } from "../../ports/index.ts";
import { V2AuthGuard } from "./auth-guard.ts";
import { V2AuthStore } from "./auth-store.ts";
import type { V2Member } from "./v2-member.ts";

/** Users and roles, and the guard that checks them. */
export interface V2Auth {
  readonly store: V2AuthStore;
  readonly guard: V2AuthGuard;
}

/** Creates the store of v2 users and roles for a member, and its auth guard. */
export function createV2Auth(
  member: V2Member,
  options: {
    readonly passwords: Passwords;
    /** Returns whether v3 authentication keeps anonymous clients out of the v2 API. */
    readonly isClosed?: () => boolean;
    /** Whether a client certificate authenticates the user whose name is the certificate's common name. */
    readonly trustsCertificates: boolean;
    /** Whether a SPIFFE ID in a client certificate takes the place of its common name. */
    readonly usesSpiffe?: boolean | undefined;
  },
): V2Auth {
  const store = new V2AuthStore({ ...options, member });
  return { store, guard: new V2AuthGuard({ ...options, store }) };
}
