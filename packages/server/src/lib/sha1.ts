/** SHA-1, for the IDs that etcd derives from URLs and other uses in which nobody gains from a collision. */
import { createHash } from "node:crypto";

/** Returns the first eight bytes of the SHA-1 digest as an unsigned number, the form in which etcd uses it. */
export function sha1Prefix64(message: Uint8Array): bigint {
  return createHash("sha1").update(message).digest().readBigUInt64BE();
}
