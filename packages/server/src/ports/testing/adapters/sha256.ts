/** An implementation of the `Digest` port, for tests of layers that may not import the production adapters. */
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
