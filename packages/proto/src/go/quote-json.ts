/** Encodes JSON strings exactly as Go does. */

/** Quotes a text for JSON, and escapes the characters that are unsafe in HTML, as Go does. */
export function quoteJson(text: string): string {
  return JSON.stringify(text).replace(
    /[<>&\u2028\u2029]/g,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}
