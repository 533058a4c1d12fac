/** Combines the components that authenticate and authorize users. */
import type { Backend, Clock, Logger, Passwords } from "../../ports/index.ts";
import { AuthStore } from "./auth-store.ts";
import { Authorizer, type LeasedKeys } from "./authorizer.ts";
import { ClearPasswords } from "./clear-passwords.ts";
import { SimpleTokens } from "./simple-tokens.ts";

/** The components that authenticate and authorize users. */
export interface Auth {
  /** Users and roles: replicated and stored. */
  readonly store: AuthStore;
  readonly authorizer: Authorizer;
  /** Of those who logged in; no store holds them. */
  readonly tokens: SimpleTokens;
  readonly clearPasswords: ClearPasswords;
}

/** The parts that an `Auth` is made of. */
export interface AuthParts {
  readonly backend: Backend;
  readonly leases: LeasedKeys;
  readonly clock: Clock;
  readonly log: Logger;
  /** For members before 3.5, which leave hashing to the others; absent: users whom those add cannot log in here. */
  readonly passwords?: Pick<Passwords, "hash"> | undefined;
  /** 0 stands for etcd's five minutes. */
  readonly tokenTtlSeconds: number;
}

const tokenTtlSecondsDefault = 300;

/** Opens what the backend holds; throws when it cannot be read. */
export function openAuth({ backend, leases, clock, log, passwords, tokenTtlSeconds }: AuthParts): Auth {
  const store = new AuthStore({ backend });
  const hash = (password: string) =>
    passwords?.hash(password) ?? Promise.reject(new Error("this member cannot hash passwords"));
  return {
    store,
    authorizer: new Authorizer({ store, leases }),
    tokens: new SimpleTokens(clock, { ttlMs: (tokenTtlSeconds || tokenTtlSecondsDefault) * 1000 }),
    clearPasswords: new ClearPasswords({ backend, auth: store, log, hash }),
  };
}

/** Reads users and roles anew: a snapshot has replaced the backend's content. */
export function reloadAuth({ store, tokens }: Auth): void {
  store.reload();
  // Whom they belong to may have been sent away since.
  tokens.clear();
}
