/**
 * Remembers the revocations by a CA of `etcdutl init` that a member has loaded, in a file of its data directory with
 * one serial number per line. An older revocation list, such as one from a restored folder, therefore readmits nobody.
 */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { RevokedSerials } from "../../lib/revoked-serials.ts";
import type { RevocationList } from "./revocation-list.ts";

/** The permanent revocations of one port. The set only grows. */
export class RevocationMemory {
  readonly #dir: string;
  #serials: readonly string[] = [];

  /** `dir` is created with the first revocation. */
  constructor(dir: string) {
    this.#dir = dir;
  }

  /** The remembered serial numbers, including those that could not be stored. */
  get serials(): readonly string[] {
    return this.#serials;
  }

  /** Adds the stored revocations and those of the permanent lists, and stores the result. Throws if the file fails. */
  remember(lists: readonly RevocationList[]): void {
    const permanent = lists.filter(({ isPermanent }) => isPermanent);
    // With the lists of another CA, a member behaves as etcd does: only the file counts.
    if (permanent.length === 0) return;
    this.#add(permanent.flatMap(({ serials }) => serials));

    const file = join(this.#dir, "revoked");
    const stored = existsSync(file) ? readFileSync(file, "utf8") : "";
    this.#add(stored.match(/^[\da-f]+$/gm) ?? []);

    const text = this.#serials.map((serial) => `${serial}\n`).join("");
    if (text === stored) return;

    mkdirSync(this.#dir, { recursive: true, mode: 0o700 });
    writeFileSync(`${file}.tmp`, text, { mode: 0o600, flush: true });
    renameSync(`${file}.tmp`, file);
  }

  #add(serials: readonly string[]): void {
    this.#serials = new RevokedSerials([...this.#serials, ...serials]).toList();
  }
}
