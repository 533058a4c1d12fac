/** Converts between stored JSON text and typed, validated values. */
import { wrongType } from "../arguments/index.ts";
import type { Entry } from "../kv/index.ts";
import type { SchemaIssue, StandardSchema } from "./standard-schema.ts";

/**
 * A decoder that strips a byte order mark and throws on invalid UTF-8, because replacing bytes would change a value's
 * strings.
 */
const utf8 = new TextDecoder("utf-8", { fatal: true });

/** The error for a value that is not JSON or does not match its schema. */
export class InvalidValueError extends Error {
  override readonly name = "InvalidValueError";
  readonly key: string;
  readonly issues: readonly SchemaIssue[];

  constructor(key: string, issues: readonly SchemaIssue[], options?: { readonly cause?: unknown }) {
    super(`invalid value for key ${JSON.stringify(key)}: ${issues.map(describe).join("; ")}`, options);
    this.key = key;
    this.issues = issues;
  }
}

/** A key with its parsed value, revisions, version and lease. */
export class JsonEntry<Value> {
  readonly key: string;
  readonly value: Value;
  /** Revision at which the key was created, or re-created after its last deletion. */
  readonly createRevision: number;
  /** Revision at which the key was last modified. */
  readonly modRevision: number;
  /** Number of puts since the key was created; 1 for a new key. */
  readonly version: number;
  /** Id of the lease that the key is attached to; 0n for none. */
  readonly lease: bigint;

  /** @internal */
  constructor(entry: Entry, value: Value) {
    this.key = entry.key;
    this.value = value;
    this.createRevision = entry.createRevision;
    this.modRevision = entry.modRevision;
    this.version = entry.version;
    this.lease = entry.lease;
  }

  /** Returns the entry with its lease id as a decimal string, for `JSON.stringify`. */
  toJSON(): object {
    return { ...this, lease: String(this.lease) };
  }
}

/** Parses and validates stored bytes. Rejects with an InvalidValueError, also if the schema itself throws. */
export async function parseValue<Output>(
  schema: StandardSchema<unknown, Output> | undefined,
  { key, json }: { readonly key: string; readonly json: string | Uint8Array },
): Promise<Output> {
  let issues: readonly SchemaIssue[];
  try {
    const value: unknown = JSON.parse(typeof json === "string" ? json : utf8.decode(json));
    if (schema === undefined) return value as Output;
    const result = await schema["~standard"].validate(value);
    if (result.issues === undefined) return result.value;
    issues = result.issues;
  } catch (cause) {
    throw new InvalidValueError(key, [{ message: String(cause) }], { cause });
  }
  throw new InvalidValueError(key, issues);
}

/**
 * Returns a value as JSON. Throws a TypeError for undefined, a Promise, a Map or a Set, and a RangeError for NaN or an
 * infinity.
 */
export function stringifyValue(value: unknown): string {
  const json: string | undefined = JSON.stringify(value, (_name, item: unknown) => {
    // JSON.stringify would silently turn a non-finite number into null, and a Promise, Map or Set into {}.
    if (typeof item === "number" && !Number.isFinite(item)) throw new RangeError(`JSON cannot represent ${item}`);
    if (item instanceof Promise || item instanceof Map || item instanceof Set)
      throw wrongType("value", { wanted: "JSON data", value: item });
    return item;
  });
  if (json === undefined) throw wrongType("value", { wanted: "JSON data", value });
  return json;
}

function describe({ message, path = [] }: SchemaIssue): string {
  const place = Array.from(path, (part) => String(typeof part === "object" ? part.key : part)).join(".");
  return place === "" ? message : `${place}: ${message}`;
}
