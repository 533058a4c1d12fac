/** The `Digest` port for tests below the adapters. */
import { createHash } from "node:crypto";
import type { Digest } from "../../index.ts";

/** Starts a new incremental SHA-256 digest. */
export function openSha256(): Digest {
  const hash = createHash("sha256");
  return {
    update: (bytes) => void hash.update(bytes),
    finish: () => new Uint8Array(hash.digest()),
  };
}
