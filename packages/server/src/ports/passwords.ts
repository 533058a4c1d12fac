/** Hashes and verifies passwords with bcrypt, as etcd stores them. The work runs off the event loop. */
export interface Passwords {
  hash(password: string): Promise<string>;
  /**
   * Returns whether the password matches the hash; a malformed hash matches nothing. `isWanted` is called just before
   * the check starts, so that it can be skipped if the client has disconnected.
   */
  matches(password: string, hash: string, isWanted?: () => boolean): Promise<boolean>;
}

/** Thrown when the password hashing queue is full. */
export class PasswordsBusyError extends Error {
  override readonly name = "PasswordsBusyError";
}
