/** Converts untrusted bytes to readable text. */

const strictDecoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Matches the characters that could move a terminal's cursor or reorder text, except tabs and line feeds. */
export const controlCharacters: RegExp = /(?![\n\t])[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu;

/** Returns the text of UTF-8 bytes, or undefined if they are not valid UTF-8. */
export function strictText(bytes: Uint8Array): string | undefined {
  try {
    return strictDecoder.decode(bytes);
  } catch {
    return undefined;
  }
}

/** Returns equivalent JSON that also escapes the control characters that JSON permits unescaped in strings. */
export function escapeJsonControls(json: string): string {
  return json.replace(controlCharacters, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`);
}
