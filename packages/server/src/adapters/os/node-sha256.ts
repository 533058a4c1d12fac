/** SHA-256 by Node, which uses what the processor has for it. */
import { createHash } from "node:crypto";
import type { Digest } from "../../ports/index.ts";

/** Begins a SHA-256 of no bytes yet. */
export function openSha256(): Digest {
  const hash = createHash("sha256");
  return {
    update: (bytes) => void hash.update(bytes),
    finish: () => new Uint8Array(hash.digest()),
  };
}
