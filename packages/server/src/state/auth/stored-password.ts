/** The base64 password hash that requests carry since etcd 3.5. */
import { EMPTY_BYTES } from "@etcd-ts/proto";

/** Decodes the hash to store; undefined if it is not base64. An empty hash matches no password. */
export function storedPassword(hashedPassword: string): Uint8Array | undefined {
  if (hashedPassword === "") return EMPTY_BYTES;
  // Go's decoder ignores line breaks, and requires padding.
  const encoded = hashedPassword.replace(/[\r\n]/g, "");
  if (!/^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/.test(encoded)) return undefined;
  return Uint8Array.from(atob(encoded), (char) => char.charCodeAt(0));
}
