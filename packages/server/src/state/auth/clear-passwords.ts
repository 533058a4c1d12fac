/**
 * Hashes the plaintext passwords that members before 3.5 write to the log, which each member must hash itself. Hashing
 * is too slow for the apply path, so the user is added first, and the hash is stored shortly afterwards. The backend
 * does not commit between the two steps, so a member that crashes between them applies the entry again.
 */
import { encodeText } from "@etcd-ts/proto";
import type { Backend, Logger } from "../../ports/index.ts";
import type { AuthStore } from "./auth-store.ts";

/** The components that hash and store passwords. */
export interface ClearPasswordsParts {
  readonly backend: Backend;
  readonly auth: AuthStore;
  readonly log: Logger;
  hash(password: string): Promise<string>;
}

/** Hashes the plaintext passwords that members before 3.5 write to the log, outside the apply path. */
export class ClearPasswords {
  readonly #parts: ClearPasswordsParts;
  readonly #pending = new Set<Promise<void>>();

  constructor(parts: ClearPasswordsParts) {
    this.#parts = parts;
    // Delay backend commits until all hashes are stored. Return a promise, because returning false would make the
    // commit poll.
    parts.backend.beforeCommit(() => this.settled()?.then(() => {}) ?? true);
  }

  /**
   * Starts hashing a user's password. Returns a placeholder to store until the hash is ready. The placeholder matches
   * no password.
   */
  take(name: string, password: string): Uint8Array {
    const place = new Uint8Array(0);
    const hashing = this.#hash(name, { password, place }).finally(() => this.#pending.delete(hashing));
    this.#pending.add(hashing);
    return place;
  }

  /** Resolves when all pending passwords are hashed. Returns undefined if none is pending. */
  settled(): Promise<unknown> | undefined {
    return this.#pending.size === 0 ? undefined : Promise.all(this.#pending);
  }

  async #hash(name: string, { password, place }: { password: string; place: Uint8Array }): Promise<void> {
    const { auth, hash, log } = this.#parts;
    try {
      auth.settlePassword(name, place, encodeText(await hash(password)));
    } catch (error) {
      log.error("failed to hash a password; set it again with `etcdctl user passwd`", { "user-name": name, error });
    }
  }
}
