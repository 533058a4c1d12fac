/**
 * Checks whether two values would format identically. It avoids formatting them where it can, because that is slow.
 */
import { show } from "./answers.ts";

/** Returns whether `show` formats both values as the same text. */
export function isAlike(left: unknown, right: unknown): boolean {
  return isSame(left, right) || show(left) === show(right);
}

/** Returns whether two values are deeply equal, including their field order. If so, `show` formats them identically. */
function isSame(left: unknown, right: unknown): boolean {
  if (left === right) return true;
  if (typeof left !== "object" || typeof right !== "object" || left === null || right === null) return false;
  const own = Object.keys(left);
  const other = Object.keys(right);
  if (own.length !== other.length || Object.getPrototypeOf(left) !== Object.getPrototypeOf(right)) return false;
  return own.every((name, i) => name === other[i] && isSame(fieldOf(left, name), fieldOf(right, name)));
}

function fieldOf(value: object, name: string): unknown {
  return (value as Readonly<Record<string, unknown>>)[name];
}
