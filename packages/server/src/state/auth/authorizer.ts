/**
 * Makes all authorization decisions: for log entries when they are applied, and for reads before they are served. It
 * checks the whole request: the compares and both branches of a transaction, nested ones too, a requested previous
 * value, and the keys attached to a lease. Anything not allowed is denied.
 *
 * All members must reject the same entries, so the rules match etcd's exactly. Every method returns an error code, or
 * undefined; while authentication is disabled, nothing is denied. Source: etcd's apply/auth.go and auth/store.go.
 */
import type { DeleteRangeRequest, PutRequest, RequestOp, TxnRequest } from "@etcd-ts/proto";
import { emptyBytes } from "@etcd-ts/proto";
import { successor } from "../../lib/bytes.ts";
import { keyBytes } from "../../lib/key-string.ts";
import type { AuthRefusal, AuthStore } from "./auth-store.ts";
import type { Access } from "./user-permissions.ts";

/** The user on whose behalf a request is made, and the auth revision at which they were authenticated. */
export interface Requester {
  readonly username: string;
  /** The auth revision at which the user was authenticated, or 0 for an unauthenticated request. */
  readonly authRevision: number;
}

/** The anonymous requester, for a request that has neither a token nor a client certificate. */
export const nobody: Requester = { username: "", authRevision: 0 };

/** A key or key range, in the form that requests use. */
export interface NamedKeys {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/**
 * Looks up the keys attached to a lease. `held` returns the keys as `keyString`s, with a lower and an upper bound, or
 * undefined if the lease has no keys.
 */
export interface LeasedKeys {
  held(id: bigint): { readonly keys: Iterable<string>; readonly first: string; readonly last: string } | undefined;
}

export class Authorizer {
  readonly #store: AuthStore;
  readonly #leases: LeasedKeys;

  constructor({ store, leases }: { readonly store: AuthStore; readonly leases: LeasedKeys }) {
    this.#store = store;
    this.#leases = leases;
  }

  /** Whether authentication is enabled, so that requests can be denied. */
  get isEnabled(): boolean {
    return this.#store.isEnabled;
  }

  /** Returns an error code unless the requester has the `root` role or authentication is disabled. */
  refusalUnlessRoot({ username }: Requester): AuthRefusal {
    if (!this.#store.isEnabled) return undefined;
    if (username === "") return "userEmpty";
    const permissions = this.#store.permissionsOf(username);
    if (permissions === undefined) return "userNotFound";
    return permissions.isRoot ? undefined : "permissionDenied";
  }

  /** Authorizes reading a range, for gets, compares and watches. */
  refusalOfRead(by: Requester, keys: NamedKeys): AuthRefusal {
    return this.#access("read", by, keys);
  }

  refusalOfPut(by: Requester, { key, lease, prevKv }: PutRequest): AuthRefusal {
    if (!this.#store.isEnabled) return undefined;
    const keys = { key, rangeEnd: emptyBytes };
    // Attaching a key to a lease requires the same permission as revoking that lease.
    const refusal = this.#access("write", by, keys) ?? (lease === 0n ? undefined : this.refusalOfLeaseUse(by, lease));
    return refusal ?? (prevKv ? this.#access("read", by, keys) : undefined);
  }

  refusalOfDeleteRange(by: Requester, request: DeleteRangeRequest): AuthRefusal {
    const refusal = this.#access("write", by, request);
    return refusal ?? (request.prevKv ? this.#access("read", by, request) : undefined);
  }

  /**
   * Checks permission for all compares of a transaction and for the operations of both branches. An empty transaction
   * is always allowed.
   */
  refusalOfTxn(by: Requester, { compare, success, failure }: TxnRequest): AuthRefusal {
    if (!this.#store.isEnabled) return undefined;
    for (const one of compare) {
      const refusal = this.refusalOfRead(by, one);
      if (refusal !== undefined) return refusal;
    }
    for (const operation of [...success, ...failure]) {
      const refusal = this.#refusalOfOperation(by, operation);
      if (refusal !== undefined) return refusal;
    }
    return undefined;
  }

  /**
   * Checks permission to revoke or renew a lease, or to attach a key to it. That requires write permission on every
   * attached key.
   */
  refusalOfLeaseUse(by: Requester, id: bigint): AuthRefusal {
    return this.#leased("write", by, id);
  }

  /** Checks permission to list the keys attached to a lease. */
  refusalOfLeaseRead(by: Requester, id: bigint): AuthRefusal {
    return this.#leased("read", by, id);
  }

  /** Checks whether the requester may read the details of the user `name`. Only root and that same user may. */
  refusalOfUserGet(by: Requester, name: string): AuthRefusal {
    const refusal = this.refusalUnlessRoot(by);
    return refusal !== undefined && name === by.username ? undefined : refusal;
  }

  /** Checks permission to read a role: only its holders and root may. */
  refusalOfRoleGet(by: Requester, name: string): AuthRefusal {
    const refusal = this.refusalUnlessRoot(by);
    const isOwn = refusal !== undefined && this.#store.user(by.username)?.roles.includes(name) === true;
    return isOwn ? undefined : refusal;
  }

  #refusalOfOperation(
    by: Requester,
    { requestRange, requestPut, requestDeleteRange, requestTxn }: RequestOp,
  ): AuthRefusal {
    if (requestRange !== undefined) return this.refusalOfRead(by, requestRange);
    if (requestPut !== undefined) return this.refusalOfPut(by, requestPut);
    if (requestDeleteRange !== undefined) return this.refusalOfDeleteRange(by, requestDeleteRange);
    return requestTxn === undefined ? undefined : this.refusalOfTxn(by, requestTxn);
  }

  #leased(access: Access, by: Requester, id: bigint): AuthRefusal {
    if (this.refusalUnlessRoot(by) === undefined) return undefined;
    const held = this.#leases.held(id);
    if (held === undefined) return undefined;
    // First check the range that encloses all attached keys, because one permission usually covers them all. Speed
    // matters here: this runs for every renewal and for every put with the lease.
    const span = { key: keyBytes(held.first), rangeEnd: successor(keyBytes(held.last)) };
    if (this.#access(access, by, span) === undefined) return undefined;
    for (const key of held.keys) {
      const refusal = this.#access(access, by, { key: keyBytes(key), rangeEnd: emptyBytes });
      if (refusal !== undefined) return refusal;
    }
    return undefined;
  }

  #access(access: Access, { username, authRevision }: Requester, keys: NamedKeys): AuthRefusal {
    const store = this.#store;
    if (!store.isEnabled) return undefined;
    if (authRevision === 0) return "userEmpty";
    if (authRevision < store.revision) return "authOldRevision";
    return store.permissionsOf(username)?.allows(access, keys) === true ? undefined : "permissionDenied";
  }
}
