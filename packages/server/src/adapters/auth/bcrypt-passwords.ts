/**
 * Hashes and verifies passwords with bcrypt, compatibly with etcd, off the event loop. The library is loaded on first
 * use: most members never handle a password, and it takes about 4 MB of memory.
 */
import { nativeLibrary } from "../system/native-libraries.ts";

export class BcryptPasswords {
  readonly #cost: number;

  /** `cost` is the bcrypt cost (log2 of the rounds) for new hashes. A stored hash carries its own cost. */
  constructor({ cost }: { readonly cost: number }) {
    this.#cost = cost;
  }

  hash(password: string): Promise<string> {
    return nativeLibrary("@node-rs/bcrypt").hash(password, this.#cost);
  }

  /** Resolves to true if the password matches the hash. A malformed hash matches no password. */
  async matches(password: string, stored: string): Promise<boolean> {
    // Load the library outside the try block, so that a failure to load it (for lack of a file descriptor, for example)
    // is not reported as a wrong password.
    const { verify } = nativeLibrary("@node-rs/bcrypt");
    try {
      return await verify(password, stored);
    } catch {
      return false;
    }
  }
}
