/** Reads the bytes in a query parameter. */
import { decodeBase64 } from "@etcd-ts/wire";

/** Decodes standard or URL-safe base64, with or without padding; undefined for any other text. */
export function bytesFromBase64(text: string): Uint8Array | undefined {
  // An unescaped plus sign in a URL's query arrives as a space.
  return decodeBase64(text.replaceAll("-", "+").replaceAll("_", "/").replaceAll(" ", "+"));
}
