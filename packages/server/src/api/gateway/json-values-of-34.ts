/**
 * Splits a body into JSON values as Go's `encoding/json` does, for a gateway that emulates etcd 3.4. Literals keep
 * their spelling, and invalid JSON is rejected at the same character with the same message. It uses no recursion.
 */
import { encodeText } from "@etcd-ts/proto";
import { JsonSyntaxError } from "./json-values.ts";

/** A parsed JSON value whose literals keep their source text, including the quotes of strings. */
export type RawValue = RawObject | RawArray | RawLiteral;

interface RawObject {
  readonly kind: "object";
  /** The fields by name. Of duplicate names, the last one wins. */
  readonly fields: Map<string, RawValue>;
}

interface RawArray {
  readonly kind: "array";
  readonly elements: RawValue[];
}

interface RawLiteral {
  readonly kind: "string" | "number" | "bool" | "null";
  readonly text: string;
}

/** Yields the consecutive JSON values of a text. Throws `JsonSyntaxError` at a malformed one. */
export function* rawValues(text: string): Generator<RawValue, void, undefined> {
  const scanner = new Scanner(text, "unexpected EOF");
  while (!scanner.isAtEnd()) yield scanner.value();
}

/** Parses a text that is exactly one JSON value. Throws `JsonSyntaxError` if it has no value, or trailing data. */
export function loneRawValue(text: string): RawValue {
  const scanner = new Scanner(text, "unexpected end of JSON input");
  const value = scanner.value();
  if (!scanner.isAtEnd()) throw scanner.unexpected("after top-level value");
  return value;
}

/** Maximum nesting depth, the same as in Go. */
const depthMax = 10_000;
const digits = "0123456789";
const hexDigits = `${digits}abcdefABCDEF`;
const space = /[ \t\r\n]*/y;
// biome-ignore lint/suspicious/noControlCharactersInRegex: these are the characters that may not stand in a string.
const plain = /[^"\\\u0000-\u001f]*/y;
const words: Readonly<Record<string, string>> = { t: "true", f: "false", n: "null" };

class Scanner {
  readonly #text: string;
  readonly #endText: string;
  #at = 0;

  /** `endText` is the error message to use if the text ends too early. */
  constructor(text: string, endText: string) {
    this.#text = text;
    this.#endText = endText;
  }

  /** Skips whitespace, and returns whether the input has ended. */
  isAtEnd(): boolean {
    this.#skip(space);
    return this.#at === this.#text.length;
  }

  value(): RawValue {
    const open: { readonly value: RawObject | RawArray; name: string }[] = [];
    for (;;) {
      let value = this.#begun(open.length);
      if (value.kind === "object" || value.kind === "array") {
        const isEmpty = this.#maybe(value.kind === "object" ? "}" : "]");
        if (!isEmpty) {
          open.push({ value, name: value.kind === "object" ? this.#name() : "" });
          continue;
        }
      }
      // Add each completed value to its enclosing container, which may then be complete too.
      for (;;) {
        const around = open.at(-1);
        if (around === undefined) return value;

        const isObject = around.value.kind === "object";
        if (around.value.kind === "object") around.value.fields.set(around.name, value);
        else around.value.elements.push(value);
        this.#skip(space);

        if (this.#maybe(",")) {
          if (isObject) around.name = this.#name();
          break;
        }

        this.#take(isObject ? "}" : "]", isObject ? "after object key:value pair" : "after array element");
        value = around.value;
        open.pop();
      }
    }
  }

  /**
   * Reads the start of a value: a whole literal, or only the opening bracket of an object or array and the whitespace
   * after that bracket.
   */
  #begun(depth: number): RawValue {
    this.#skip(space);
    const start = this.#at;

    const char = this.#text.charAt(start);
    if (char === "{" || char === "[") {
      if (depth === depthMax) throw this.unexpected("exceeded max depth");
      this.#at++;
      this.#skip(space);
      return char === "{" ? { kind: "object", fields: new Map() } : { kind: "array", elements: [] };
    }

    const word = words[char];
    let kind: RawLiteral["kind"];
    if (char === '"') {
      kind = "string";
      this.#string("");
    } else if (word !== undefined) {
      kind = word === "null" ? "null" : "bool";
      this.#at++;
      for (const letter of word.slice(1)) this.#take(letter, `in literal ${word} (expecting '${letter}')`);
    } else {
      kind = "number";
      if (char === "" || !`-${digits}`.includes(char)) throw this.unexpected("looking for beginning of value");
      this.#number();
    }

    return { kind, text: this.#text.slice(start, this.#at) };
  }

  /** Reads the name of an object's next field and the colon after it, and returns the name. */
  #name(): string {
    this.#skip(space);
    const start = this.#at;
    this.#string("looking for beginning of object key string");
    const name = JSON.parse(this.#text.slice(start, this.#at)) as string;
    this.#skip(space);
    this.#take(":", "after object key");
    return name;
  }

  #string(context: string): void {
    this.#take('"', context);
    for (this.#skip(plain); !this.#maybe('"'); this.#skip(plain)) {
      this.#take("\\", "in string literal");
      if (!this.#maybe("u")) this.#take('bfnrt\\/"', "in string escape code");
      else for (let count = 0; count < 4; count++) this.#take(hexDigits, "in \\u hexadecimal character escape");
    }
  }

  #number(): void {
    this.#maybe("-");
    if (!this.#maybe("0")) this.#digits("in numeric literal");
    if (this.#maybe(".")) this.#digits("after decimal point in numeric literal");
    if (!this.#maybe("eE")) return;
    this.#maybe("+-");
    this.#digits("in exponent of numeric literal");
  }

  #digits(context: string): void {
    this.#take(digits, context);
    while (this.#maybe(digits));
  }

  #skip(pattern: RegExp): void {
    pattern.lastIndex = this.#at;
    pattern.test(this.#text);
    this.#at = pattern.lastIndex;
  }

  /** Consumes the next character if it is one of `chars`. */
  #maybe(chars: string): boolean {
    const isThere = this.#at < this.#text.length && chars.includes(this.#text.charAt(this.#at));
    if (isThere) this.#at++;
    return isThere;
  }

  #take(chars: string, context: string): void {
    if (!this.#maybe(chars)) throw this.unexpected(context);
  }

  /** Returns the syntax error for an unexpected next character. */
  unexpected(context: string): JsonSyntaxError {
    const code = this.#text.codePointAt(this.#at);
    return new JsonSyntaxError(code === undefined ? this.#endText : `invalid character ${quoted(code)} ${context}`);
  }
}

const escapes: Readonly<Record<string, string>> = {
  "\u0007": "\\a",
  "\b": "\\b",
  "\t": "\\t",
  "\n": "\\n",
  "\v": "\\v",
  "\f": "\\f",
  "\r": "\\r",
  "\\": "\\\\",
  "'": "\\'",
};

/** Quotes a character as Go's error messages do. They show only the first byte of a multi-byte character. */
function quoted(code: number): string {
  const byte = encodeText(String.fromCodePoint(code))[0]!;
  const char = String.fromCharCode(byte);
  const isControl = byte < 0x20 || byte === 0x7f;
  return `'${escapes[char] ?? (isControl ? `\\x${byte.toString(16).padStart(2, "0")}` : char)}'`;
}
