/** Decodes the base64 password hash that auth requests carry since etcd 3.5. */

import { emptyBytes } from "@etcd-ts/proto";
import { decodeBase64 } from "@etcd-ts/wire";

/**
 * Decodes the base64 password hash of a request into the bytes to store. Returns undefined if it is not valid base64.
 * An empty hash matches no password.
 */
export function storedPassword(hashedPassword: string): Uint8Array | undefined {
  if (hashedPassword === "") return emptyBytes;
  // Match Go's base64 decoder, which ignores line breaks and requires padding.
  const encoded = hashedPassword.replace(/[\r\n]/g, "");
  if (!/^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/.test(encoded)) return undefined;
  return decodeBase64(encoded)!;
}
