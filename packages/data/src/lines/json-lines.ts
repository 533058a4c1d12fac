/**
 * Pretty-prints JSON, and keeps every name, number and string as written. Parsing and re-serializing would round large
 * numbers and drop duplicate names.
 */

const spaces = /\s/;
const indent = "  ";
/**
 * Maximum nesting depth of JSON that is pretty-printed. A limit is needed because indentation makes the output grow
 * with the square of the depth.
 */
const depthMax = 200;

/**
 * Returns the JSON with one member or element per line; undefined if it is not a JSON object or array, or is nested too
 * deeply.
 */
export function jsonLines(text: string): string | undefined {
  if (!/^\s*[[{]/.test(text) || !isJson(text)) return undefined;
  let lines = "";
  let depth = 0;
  for (let at = 0; at < text.length; at++) {
    const character = text[at]!;
    if (depth > depthMax) return undefined;
    if (spaces.test(character)) continue;
    if (character === '"') {
      const end = endOfString(text, at);
      lines += text.slice(at, end);
      at = end - 1;
    } else if (character === "{" || character === "[") {
      const next = nextVisible(text, at + 1);
      const isEmpty = text[next] === "}" || text[next] === "]";
      lines += isEmpty ? character + text[next] : `${character}\n${indent.repeat(++depth)}`;
      if (isEmpty) at = next;
    } else if (character === "}" || character === "]") lines += `\n${indent.repeat(--depth)}${character}`;
    else if (character === ",") lines += `,\n${indent.repeat(depth)}`;
    else lines += character === ":" ? ": " : character;
  }
  return lines;
}

/** Returns whether a text is one valid JSON value. */
export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

function endOfString(text: string, start: number): number {
  let at = start + 1;
  while (text[at] !== '"') at += text[at] === "\\" ? 2 : 1;
  return at + 1;
}

function nextVisible(text: string, start: number): number {
  let at = start;
  while (spaces.test(text[at]!)) at++;
  return at;
}
