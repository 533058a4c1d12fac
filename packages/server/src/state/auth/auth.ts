/** Combines the components that authenticate and authorize users. */

import type { Backend, Clock, Logger, Passwords } from "../../ports/index.ts";
import { AuthStore } from "./auth-store.ts";
import { Authorizer, type LeasedKeys } from "./authorizer.ts";
import { ClearPasswords } from "./clear-passwords.ts";
import { OpenReads } from "./open-reads.ts";
import { SimpleTokens } from "./simple-tokens.ts";

/** The components that authenticate and authorize users. */
export interface Auth {
  /** Users and roles: replicated and stored. */
  readonly store: AuthStore;
  readonly authorizer: Authorizer;
  readonly openReads: OpenReads;
  /** The tokens of logged-in users, which are kept only in memory. */
  readonly tokens: SimpleTokens;
  readonly clearPasswords: ClearPasswords;
}

/** The dependencies and settings from which `openAuth` builds an `Auth`. */
export interface AuthParts {
  readonly backend: Backend;
  readonly leases: LeasedKeys;
  readonly clock: Clock;
  readonly log: Logger;
  /**
   * Hashes the passwords that members before 3.5 replicate in plaintext. If it is absent, users added through those
   * members cannot log in on this member.
   */
  readonly passwords?: Pick<Passwords, "hash"> | undefined;
  /** The token TTL; 0 selects etcd's default of five minutes. */
  readonly tokenTtlSeconds: number;
}

const tokenTtlSecondsDefault = 300;

/** Loads the auth state from the backend. Throws if it cannot be read. */
export function openAuth({ backend, leases, clock, log, passwords, tokenTtlSeconds }: AuthParts): Auth {
  const store = new AuthStore({ backend });
  const hash = (password: string) =>
    passwords?.hash(password) ?? Promise.reject(new Error("this member cannot hash passwords"));
  return {
    store,
    authorizer: new Authorizer({ store, leases }),
    openReads: new OpenReads(store),
    tokens: new SimpleTokens(clock, { ttlMs: (tokenTtlSeconds || tokenTtlSecondsDefault) * 1000 }),
    clearPasswords: new ClearPasswords({ backend, auth: store, log, hash }),
  };
}

/** Reloads users and roles after a snapshot has replaced the backend's content. */
export function reloadAuth({ store, tokens }: Auth): void {
  store.reload();
  // Invalidate all tokens: the snapshot may have deleted their users or changed those users' passwords.
  tokens.clear();
}
