/** Parses integers and booleans as Go's `strconv` does. */

const digitsOf: Readonly<Record<number, RegExp>> = { 2: /^[01]+$/, 8: /^[0-7]+$/, 10: /^\d+$/, 16: /^[\da-f]+$/i };
const prefixes: Readonly<Record<string, number>> = { "0x": 16, "0o": 8, "0b": 2 };

/** The syntax and the range of an integer type. */
export interface IntegerKind {
  /**
   * The radix. With 0, the prefix selects the radix (`0x1f`, `0o17`, `017`, `0b11`), and underscores between digits are
   * allowed.
   */
  readonly base: 0 | 10 | 16;
  readonly signed: boolean;
  /** The size of the type; default: 64. */
  readonly bits?: 32 | 64;
}

/** Returns the integer in a text, or Go's reason for refusing the text. */
export function readGoInteger(
  text: string,
  { base, signed, bits = 64 }: IntegerKind,
): bigint | "invalid syntax" | "value out of range" {
  const sign = signed && text.startsWith("-") ? -1n : 1n;
  let digits = signed && /^[+-]/.test(text) ? text.slice(1) : text;
  let actual: number = base;
  if (base === 0) {
    const prefix = prefixes[digits.slice(0, 2).toLowerCase()];
    actual = prefix ?? (/^0./.test(digits) ? 8 : 10);
    const isSpaced = /^(0[xob]_?)?[\da-f]+(_[\da-f]+)*$/i.test(digits);
    digits = (isSpaced ? digits.replaceAll("_", "") : digits).slice(prefix === undefined ? 0 : 2);
  }

  if (!digitsOf[actual]!.test(digits)) return "invalid syntax";
  const value = sign * BigInt(`${{ 2: "0b", 8: "0o", 10: "", 16: "0x" }[actual]}${digits}`);
  const wrapped = signed ? BigInt.asIntN(bits, value) : BigInt.asUintN(bits, value);
  return wrapped === value ? value : "value out of range";
}

/**
 * Converts a bigint to a `number`, clamped to the safe integer range. Real revisions, TTLs and limits are far inside
 * that range.
 */
export function clampInteger(value: bigint): number {
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, Number(value)));
}

/** Returns the boolean in a text, or undefined if Go does not accept its spelling. */
export function readGoBoolean(text: string): boolean | undefined {
  if (/^(1|t|T|true|TRUE|True)$/.test(text)) return true;
  return /^(0|f|F|false|FALSE|False)$/.test(text) ? false : undefined;
}
