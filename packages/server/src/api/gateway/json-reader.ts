/**
 * Reads messages from JSON as Go's gateway does. It accepts field names as in the .proto file or in camelCase, integers
 * as numbers or strings, enums by name or number, and bytes in standard or URL-safe base64 with or without padding.
 * `null` counts as an omitted field. Unknown fields and unknown enum names are ignored.
 */

import { encodeText, type FieldInfo, type MessageType } from "@etcd-ts/proto";
import { decodeBase64 } from "@etcd-ts/wire";
import { isObject } from "../../lib/parse-json.ts";
import type { BytesForm } from "./json-writer.ts";

/** Thrown for a JSON value that has the wrong type or range for its field. */
export class JsonFieldError extends Error {
  override readonly name = "JsonFieldError";
}

/** Maximum nesting depth, which is more than any valid transaction needs. */
const depthMax = 256;
const ranges = {
  int64: { min: -(2n ** 63n), max: 2n ** 63n - 1n },
  uint64: { min: 0n, max: 2n ** 64n - 1n },
  int32: { min: -(2n ** 31n), max: 2n ** 31n - 1n },
  uint32: { min: 0n, max: 2n ** 32n - 1n },
} as const;

/** Converts a parsed JSON value to a message. Throws `JsonFieldError`. */
export function messageFromJson<T>(
  type: MessageType<T>,
  value: unknown,
  form: BytesForm,
  findSlip?: Place["findSlip"],
): T {
  return readMessage(type, value, { form, findSlip, path: "", depth: 0 }) as T;
}

interface Place {
  readonly form: BytesForm;
  /** Returns why a message is refused although it can be read. */
  readonly findSlip: ((type: MessageType<unknown>, json: object) => string | undefined) | undefined;
  /** The path of the value, for errors: `create_request.key`. */
  readonly path: string;
  readonly depth: number;
}

function readMessage(type: MessageType<unknown>, value: unknown, place: Place): unknown {
  if (!isObject(value)) throw misfit(place, "an object", value);
  if (place.depth > depthMax) throw new JsonFieldError(`${place.path}: nested too deeply`);
  const slip = place.findSlip?.(type, value);
  if (slip !== undefined) throw new JsonFieldError(`${place.path || "the body"}: ${slip}`);

  const init: Record<string, unknown> = {};
  const chosen = new Map<string, string>();
  for (const [name, part] of Object.entries(value)) {
    const field = fieldsByName(type).get(name);
    if (field === undefined || part === null) continue;

    const there = { ...place, path: place.path === "" ? name : `${place.path}.${name}`, depth: place.depth + 1 };
    const other = field.oneof === undefined ? undefined : chosen.get(field.oneof);
    if (other !== undefined)
      throw new JsonFieldError(`${there.path}: ${other} is also set, and the two are mutually exclusive`);

    if (field.oneof !== undefined) chosen.set(field.oneof, name);
    if (!field.repeated) init[field.localName] = readValue(field, part, there);
    else if (!Array.isArray(part)) throw misfit(there, "a list", part);
    else {
      const elements = part.map((element) => readValue(field, element, there));
      init[field.localName] = elements.filter((element) => element !== undefined);
    }
  }

  return type.create(init as Partial<unknown>);
}

const fieldMaps = new WeakMap<MessageType<unknown>, ReadonlyMap<string, FieldInfo>>();

/** Returns the fields of a message by the names that JSON may give them. */
export function fieldsByName(type: MessageType<unknown>): ReadonlyMap<string, FieldInfo> {
  const known = fieldMaps.get(type);
  if (known !== undefined) return known;

  const made = new Map<string, FieldInfo>();
  for (const field of type.fields) {
    made.set(field.protoName, field);
    made.set(jsonNameOf(field), field);
  }

  fieldMaps.set(type, made);
  return made;
}

/** Returns the name of a field in camelCase. */
export function jsonNameOf({ protoName }: FieldInfo): string {
  return protoName.replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase());
}

/** Converts one JSON value to the field's type. Returns undefined for an unknown enum name. */
function readValue(field: FieldInfo, value: unknown, place: Place): unknown {
  switch (field.type) {
    case "message":
      return readMessage(field.message!(), value, place);
    case "bytes":
      return readBytes(value, place);
    case "string":
      if (typeof value !== "string" || /\p{Surrogate}/u.test(value)) throw misfit(place, "a text", value);
      return value;
    case "bool":
      if (typeof value !== "boolean") throw misfit(place, "true or false", value);
      return value;
    case "enum": {
      const names = field.enumValues ?? {};
      if (typeof value === "string") return Object.hasOwn(names, value) ? names[value] : undefined;
      if (typeof value === "number" && Number.isInteger(value)) return value;
      throw misfit(place, `one of ${Object.keys(names).join(", ")}`, value);
    }
    case "int64":
    case "uint64":
    case "int32":
    case "uint32":
      return fieldInteger(field, readInteger(value, ranges[field.type], place));
    default:
      return field.type satisfies never;
  }
}

/** Converts an integer to the field's in-memory representation. */
export function fieldInteger({ integer64 }: FieldInfo, whole: bigint): bigint | number {
  if (integer64 === "bigint") return whole;
  return Math.max(Math.min(Number(whole), Number.MAX_SAFE_INTEGER), Number.MIN_SAFE_INTEGER);
}

function readInteger(value: unknown, { min, max }: { min: bigint; max: bigint }, place: Place): bigint {
  const whole = wholeOf(value);
  if (whole === undefined) throw misfit(place, "a whole number", value);
  if (whole < min || whole > max) throw misfit(place, `a number from ${min} to ${max}`, value);
  return whole;
}

/**
 * Converts a JSON value to an integer. Accepts a number, or a string in any JSON number syntax, and returns undefined
 * for anything else.
 */
function wholeOf(value: unknown): bigint | undefined {
  if (typeof value === "bigint") return value;
  if (typeof value !== "string") return Number.isInteger(value) ? BigInt(value as number) : undefined;
  if (/^-?(?:0|[1-9]\d{0,19})$/.test(value)) return BigInt(value);
  return /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/.test(value) ? wholeOf(Number(value)) : undefined;
}

/** Decodes a bytes field in the given form. With `?encoding=utf8`, binary data is written as `{"base64": "…"}`. */
function readBytes(value: unknown, place: Place): Uint8Array {
  const isPlain = place.form === "utf8";
  if (isPlain && typeof value === "string") return encodeText(value);
  const text = isPlain ? (value as { base64?: unknown } | null)?.base64 : value;
  if (typeof text !== "string") throw misfit(place, isPlain ? 'a string or {"base64": "…"}' : "a base64 string", value);

  const standard = /[-_]/.test(text) ? text.replaceAll("-", "+").replaceAll("_", "/") : text;
  // Go detects padding from the text's length, including its line breaks.
  const bytes = text.length % 4 !== 0 && text.includes("=") ? undefined : decodeBase64(standard);
  if (bytes === undefined) throw misfit(place, "a base64 string (or add ?encoding=utf8 to the URL)", text);
  return bytes;
}

function misfit({ path }: Place, wanted: string, value: unknown): JsonFieldError {
  const shown = typeof value === "bigint" ? String(value) : JSON.stringify(value);
  const short = shown.length > 60 ? `${shown.slice(0, 60)}…` : shown;
  return new JsonFieldError(`${path === "" ? "the body" : path}: ${short} is not ${wanted}`);
}
