/** Base64 encoding of bytes for JSON and URLs. */

/** Encodes bytes in standard base64, with padding. */
export function bytesToBase64(bytes: Uint8Array): string {
  let binary = "";
  for (const byte of bytes) binary += String.fromCharCode(byte);
  return btoa(binary);
}

/** Decodes standard or URL-safe base64, with or without padding; undefined for any other text. */
export function bytesFromBase64(text: string): Uint8Array | undefined {
  // An unescaped plus sign in a URL's query arrives as a space.
  const standard = text.replaceAll("-", "+").replaceAll("_", "/").replaceAll(" ", "+");
  if (!/^[A-Za-z0-9+/]*={0,2}$/.test(standard)) return undefined;
  try {
    return Uint8Array.from(atob(standard), (char) => char.charCodeAt(0));
  } catch {
    return undefined;
  }
}
