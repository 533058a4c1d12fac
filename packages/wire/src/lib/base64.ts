/** Base64 (RFC 4648 section 4). */

/** Encodes bytes as base64, with padding. */
export function encodeBase64(bytes: Uint8Array): string {
  let binary = "";
  for (const byte of bytes) binary += String.fromCharCode(byte);
  return btoa(binary);
}

/** Decodes base64 with or without padding. Like Go, it skips line breaks. Returns undefined for any other text. */
export function decodeBase64(text: string): Uint8Array | undefined {
  if (/[ \t\f]/.test(text)) return undefined;
  try {
    const binary = atob(text);
    const bytes = new Uint8Array(binary.length);
    for (let at = 0; at < binary.length; at++) bytes[at] = binary.charCodeAt(at);
    return bytes;
  } catch {
    return undefined;
  }
}
