/** Parses and clamps the 64-bit numbers in the request parameters of the APIs before v3. */
import { nanosOf } from "../../state/v2/index.ts";

const unsignedMax = 18_446_744_073_709_551_615n;

/** Returns the time `ttl` seconds from now in nanoseconds, capped at the 64-bit maximum. */
export function expirationAfter(ttl: bigint, nowMs: number): bigint {
  const at = nanosOf(nowMs) + ttl * 1_000_000_000n;
  const latest = 9_223_372_036_854_775_807n;
  return at > latest ? latest : at;
}

/** Parses plain digits as an unsigned 64-bit number; undefined for any other text. */
export function parseUnsigned(text: string): bigint | undefined {
  if (!/^\d{1,40}$/.test(text)) return undefined;
  const value = BigInt(text);
  return value > unsignedMax ? undefined : value;
}

/**
 * Clamps a value to `Number.MAX_SAFE_INTEGER`, the largest index that the log stores exactly. No v2 index ever gets
 * that high.
 */
export function atMostSafe(value: bigint): bigint {
  const safe = BigInt(Number.MAX_SAFE_INTEGER);
  return value > safe ? safe : value;
}
