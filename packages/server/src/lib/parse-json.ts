/** Parses JSON that another program has written, for callers that treat malformed text like a missing value. */
import { decodeDocument } from "@etcd-ts/proto";

/** Parses JSON text. Returns undefined if it is malformed. */
export function parseJson(input: Uint8Array | string): unknown {
  try {
    return JSON.parse(typeof input === "string" ? input : decodeDocument(input));
  } catch {
    return undefined;
  }
}

/** Parses JSON text. Returns undefined unless it is an object. */
export function parseObject(input: Uint8Array | string): Record<string, unknown> | undefined {
  const value = parseJson(input);
  return isObject(value) ? value : undefined;
}

/** Returns whether a parsed JSON value is an object, as opposed to an array, null or a scalar. */
export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
