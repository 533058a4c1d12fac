/**
 * Authorizes long-running reads, such as watches, after their start. It decides locally, and changes no replicated
 * state.
 *
 * Invariant: a read whose login is no longer valid ends before the next log entry is applied. Permissions are checked
 * only when something is delivered, because they are routinely replaced by a revocation and a grant.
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
  /** Ends the read, which must then deliver nothing more. */
  end(): void;
}

/** Returns whether a login's user still exists, and has the password with which they logged in. */
export function isLoginValid(store: AuthStore, { username, passwordStamp }: Login): boolean {
  if (store.user(username) === undefined) return false;
  return passwordStamp === undefined || passwordStamp === store.passwordStampOf(username);
}

/** Ends the open reads of a deleted user, of a replaced password, and the anonymous ones at `auth enable`. */
export class OpenReads {
  readonly #store: AuthStore;
  readonly #reads = new Set<OpenRead>();
  #version = 0;

  constructor(store: AuthStore) {
    this.#store = store;
    store.onChange(() => {
      this.#version++;
      for (const read of this.#reads) this.#checkLogin(read);
    });
  }

  /** A number that changes whenever a result of `allows` may change. */
  get version(): number {
    return this.#version;
  }

  /** Tracks a read until `delete`. Ends it at once if its login is not valid. */
  add(read: OpenRead): void {
    this.#reads.add(read);
    this.#checkLogin(read);
  }

  delete(read: OpenRead): void {
    this.#reads.delete(read);
  }

  /** Returns whether a read is still open, and may deliver these keys now. */
  allows(read: OpenRead, keys: NamedKeys): boolean {
    if (!this.#reads.has(read)) return false;
    return !this.#store.isEnabled || this.#store.permissionsOf(read.login.username)?.allows("read", keys) === true;
  }

  #checkLogin(read: OpenRead): void {
    if (!this.#store.isEnabled || isLoginValid(this.#store, read.login)) return;
    this.#reads.delete(read);
    read.end();
  }
}
