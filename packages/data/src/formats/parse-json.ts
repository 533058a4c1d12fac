/**
 * Parses JSON into a tree that keeps what `JSON.parse` loses: the line of each value, and the spelling of numbers
 * (`1.10`, or a 64-bit lease ID). It rejects a name that occurs twice in an object.
 */
import { KeyFileError, quoted } from "./key-file-error.ts";

/** A JSON value. A literal is a number, `true` or `false`, as it was typed. */
export type JsonNode = { readonly line: number } & (
  | { readonly kind: "string" | "literal" | "null"; readonly text: string }
  | { readonly kind: "array"; readonly items: readonly JsonNode[] }
  | { readonly kind: "object"; readonly members: ReadonlyMap<string, JsonNode> }
);

const depthMax = 32;
const literal = /true|false|null|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/y;

/** Parses the consecutive JSON values in a text. Throws `KeyFileError` with a line counted from `firstLine`. */
export function parseJson(text: string, firstLine = 1): JsonNode[] {
  return new JsonParser(text, firstLine).values();
}

class JsonParser {
  readonly #text: string;
  #line: number;
  #at = 0;

  constructor(text: string, firstLine: number) {
    this.#text = text;
    this.#line = firstLine;
  }

  values(): JsonNode[] {
    const values: JsonNode[] = [];
    while (this.#peek() !== undefined) values.push(this.#value(0));
    return values;
  }

  #value(depth: number): JsonNode {
    const first = this.#peek();
    const line = this.#line;
    if (depth > depthMax) throw new KeyFileError(line, `the JSON is nested more than ${depthMax} levels deep`);

    if (first === '"') return { kind: "string", text: this.#string(), line };
    if (this.#take("{")) return { kind: "object", members: this.#members(depth + 1), line };
    if (this.#take("[")) return { kind: "array", items: this.#items(depth + 1), line };

    literal.lastIndex = this.#at;
    const text = literal.exec(this.#text)?.[0];
    if (text === undefined) {
      const rest = this.#text.slice(this.#at);
      if (["true", "false", "null"].some((word) => word.startsWith(rest))) this.#at += rest.length;
      throw this.#expected("a value");
    }

    this.#at += text.length;
    return { kind: text === "null" ? "null" : "literal", text, line };
  }

  #members(depth: number): Map<string, JsonNode> {
    const members = new Map<string, JsonNode>();
    while (!this.#take("}")) {
      if (this.#peek() !== '"') throw this.#expected("a name in double quotes");
      const name = this.#string();
      const earlier = members.get(name);
      if (earlier) throw new KeyFileError(this.#line, `${quoted(name)} is already defined on line ${earlier.line}`);

      if (!this.#take(":")) throw this.#expected('":"');
      members.set(name, this.#value(depth));
      if (!this.#take(",") && this.#peek() !== "}") throw this.#expected('"," or "}"');
    }
    return members;
  }

  #items(depth: number): JsonNode[] {
    const items: JsonNode[] = [];
    while (!this.#take("]")) {
      items.push(this.#value(depth));
      if (!this.#take(",") && this.#peek() !== "]") throw this.#expected('"," or "]"');
    }
    return items;
  }

  #string(): string {
    const start = this.#at++;
    for (let char = this.#text[this.#at]; char !== '"'; char = this.#text[this.#at]) {
      if (char === undefined || char === "\n") throw this.#expected("a closing quote");
      this.#at += char === "\\" ? 2 : 1;
    }
    this.#at++;

    try {
      return JSON.parse(this.#text.slice(start, this.#at)) as string;
    } catch {
      const advice = "write a backslash as \\\\ and a tab as \\t";
      throw new KeyFileError(this.#line, `invalid JSON: a string has a bad escape or a control character; ${advice}`);
    }
  }

  /** Skips white space, and returns the next character. */
  #peek(): string | undefined {
    for (; ; this.#at++) {
      const char = this.#text[this.#at];
      if (char === "\n") this.#line++;
      else if (char !== " " && char !== "\t") return char;
    }
  }

  #take(char: string): boolean {
    if (this.#peek() !== char) return false;
    this.#at++;
    return true;
  }

  #expected(what: string): KeyFileError {
    const char = this.#text[this.#at];
    if (char === undefined) return new KeyFileError(this.#line, `the JSON is cut off: expected ${what}`);

    const found = /^(NaN|-?Infinity|None|True|False|undefined)/.exec(this.#text.slice(this.#at))?.[0] ?? char;
    const codePoint = char > "~" ? ` (U+${char.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")})` : "";
    const hint = char === "/" || char === "#" ? "; JSON has no comments" : "";
    return new KeyFileError(this.#line, `invalid JSON: expected ${what}, found ${quoted(found)}${codePoint}${hint}`);
  }
}
