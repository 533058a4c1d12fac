/**
 * Splits a body into JSON values and parses them without losing digits. IDs exceed the precision of `number`, but
 * clients write them as JSON numbers. Integers of 16 to 20 digits are therefore wrapped in strings with a marker prefix
 * before parsing, and converted to `bigint` afterwards.
 */

/** Thrown for a body that is not valid JSON. */
export class JsonSyntaxError extends Error {
  override readonly name = "JsonSyntaxError";
}

/**
 * Prefix of the JSON string in which a long integer is wrapped before parsing: a quote and an escaped NUL character.
 */
const markBegin = '"\\u0000';
const longInteger = /(?<![\d.eE+-])-?\d{16,20}(?![\d.eE])/g;

/** Yields the consecutive JSON values of a text, at most `countMax`. */
export function* jsonValues(text: string, countMax: number): Generator<unknown, void, undefined> {
  let at = 0;
  for (let count = 0; count < countMax; count++) {
    const value = nextValue(text, at);
    if (value === undefined) return;
    yield parse(value.text);
    at = value.end;
  }
}

/**
 * Returns the text and end offset of the next JSON value, or undefined if only whitespace is left. In the text, long
 * integers are wrapped in strings that start with `markBegin`.
 */
function nextValue(text: string, from: number): { text: string; end: number } | undefined {
  const start = from + (/^[ \t\r\n]*/.exec(text.slice(from))?.[0].length ?? 0);
  if (start === text.length) return undefined;

  const parts: string[] = [];
  let depth = 0;
  let at = start;
  while (at < text.length) {
    let mark = at;
    while (mark < text.length && !'"{}[]'.includes(text[mark]!)) mark++;
    if (mark > at) parts.push(text.slice(at, mark).replace(longInteger, `${markBegin}$&"`));
    if (mark === text.length) return { text: parts.join(""), end: mark };

    const char = text[mark]!;
    at = char === '"' ? endOfString(text, mark) : mark + 1;

    const part = text.slice(mark, at);
    // A string that already starts with the marker is escaped with a second one.
    parts.push(part.startsWith(markBegin) ? markBegin + part.slice(1) : part);
    if (char === "{" || char === "[") depth++;
    else if (char !== '"') depth--;
    if (depth <= 0) return { text: parts.join(""), end: at };
  }

  return { text: parts.join(""), end: at };
}

/** Returns the position after the closing quote of a string, skipping backslash escapes. */
function endOfString(text: string, start: number): number {
  for (let quoteAt = text.indexOf('"', start + 1); quoteAt > 0; quoteAt = text.indexOf('"', quoteAt + 1)) {
    let slashes = 0;
    while (text[quoteAt - 1 - slashes] === "\\") slashes++;
    if (slashes % 2 === 0) return quoteAt + 1;
  }
  return text.length;
}

function parse(text: string): unknown {
  try {
    if (!text.includes(markBegin)) return JSON.parse(text);
    return JSON.parse(text, (_, value) =>
      typeof value === "string" && value.startsWith("\0") ? unmarked(value.slice(1)) : value,
    );
  } catch (error) {
    throw new JsonSyntaxError(`the body is not JSON: ${(error as Error).message}`);
  }
}

/**
 * Decodes the text that follows the NUL marker. A second NUL means that the original value was a string; otherwise it
 * was a long integer.
 */
function unmarked(text: string): string | bigint {
  return text.startsWith("\0") ? text : BigInt(text);
}
