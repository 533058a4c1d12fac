/**
 * Splits an input line into words for `txn` and `watch -i`. Single-quoted words are literal, and double-quoted words
 * use Go's escapes.
 */
import { ExitError, exitCodes } from "../ports/index.ts";
import { readQuoted } from "../text/index.ts";

/**
 * Matches one quoted or bare word. As in Go, only ASCII white space separates words, so a no-break space can be part of
 * a key.
 */
const word = /"[^"\\]*(?:\\[^\n][^"\\]*)*"|'[^']*'|[^'" \t\n\f\r][^ \t\n\f\r]*/g;

/** Splits a line into words, and removes their quotes. Throws an ExitError for an invalid escape sequence. */
export function splitLine(line: string): string[] {
  return Array.from(line.matchAll(word), ([text]) => {
    if (text.startsWith("'")) return text.slice(1, -1);
    if (!text.startsWith('"')) return text;
    const read = readQuoted(text);
    if (read === undefined) throw new ExitError(exitCodes.invalidInput, "invalid syntax");
    return read.text;
  });
}
