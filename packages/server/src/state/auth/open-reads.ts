/**
 * Ends long-running reads, such as watches, whose users have lost their access. It decides locally, and changes no
 * replicated state.
 *
 * Invariant: a read that is no longer allowed ends before the next log entry is applied.
 */
import type { AuthStore } from "./auth-store.ts";
import type { NamedKeys } from "./authorizer.ts";

/** A user's proof of identity. Unlike the token that it came from, it does not expire. */
export interface Login {
  /** Empty for an anonymous client. */
  readonly username: string;
  /** The `passwordStampOf` the user at the time of the login; undefined if the login did not depend on a password. */
  readonly passwordStamp?: string | undefined;
}

/** A read that goes on delivering keys after it was authorized. */
export interface OpenRead {
  readonly login: Login;
  /** Returns the keys that it currently covers. */
  ranges(): Iterable<NamedKeys>;
  /** Ends the read, which must then deliver nothing more. */
  end(): void;
}

/** Returns whether a login's user still exists, and has the password with which they logged in. */
export function isLoginValid(store: AuthStore, { username, passwordStamp }: Login): boolean {
  if (store.user(username) === undefined) return false;
  return passwordStamp === undefined || passwordStamp === store.passwordStampOf(username);
}

/** Authorizes a member's open reads again after each change of users, roles or passwords, and after `auth enable`. */
export class OpenReads {
  readonly #store: AuthStore;
  readonly #reads = new Set<OpenRead>();

  constructor(store: AuthStore) {
    this.#store = store;
    store.onChange(() => {
      for (const read of this.#reads) this.#authorize(read);
    });
  }

  /** Tracks a read until `delete`. Ends it at once if it is not allowed. */
  add(read: OpenRead): void {
    this.#reads.add(read);
    this.#authorize(read);
  }

  delete(read: OpenRead): void {
    this.#reads.delete(read);
  }

  #authorize(read: OpenRead): void {
    if (this.#allows(read)) return;
    this.#reads.delete(read);
    read.end();
  }

  #allows(read: OpenRead): boolean {
    if (!this.#store.isEnabled) return true;
    if (!isLoginValid(this.#store, read.login)) return false;

    const permissions = this.#store.permissionsOf(read.login.username)!;
    if (permissions.isRoot) return true;
    for (const keys of read.ranges()) if (!permissions.allows("read", keys)) return false;
    return true;
  }
}
