/**
 * Reads messages from JSON as the gateway of etcd 3.4 did. Compared with later releases, it is stricter about base64,
 * numbers and enum names, and more lenient in other ways. Errors use the wording of Go's libraries (`encoding/json`,
 * `jsonpb`), which names Go's types and not the field. Fields are checked in message order, with those of a oneof last,
 * so that a request with several errors gets the same error as in etcd 3.4.
 */

import { etcdError, type FieldInfo, type MessageType } from "@etcd-ts/proto";
import { decodeBase64 } from "@etcd-ts/wire";
import { fieldInteger, JsonFieldError, jsonNameOf } from "./json-reader.ts";
import { loneRawValue, type RawValue } from "./json-values-of-34.ts";

/** Maximum nesting depth. Only transactions nest, and deeper ones would exceed the limit on operations. */
const depthMax = 256;

/**
 * Converts a parsed value to a message. Throws `JsonFieldError`, `JsonSyntaxError` for a string that should be a
 * number, or `tooManyOps` for nesting beyond `depthMax`.
 */
export function messageFromRaw<T>(type: MessageType<T>, value: RawValue, depth = 0): T {
  if (value.kind === "null") return type.create();
  if (value.kind !== "object") throw misfit(value.kind, "map[string]json.RawMessage");
  if (depth > depthMax) throw etcdError("tooManyOps");

  const init: Record<string, unknown> = {};
  const isChoice = ({ oneof }: FieldInfo) => oneof !== undefined;
  for (const field of [...type.fields.filter((one) => !isChoice(one)), ...type.fields.filter(isChoice)]) {
    const part = value.fields.get(jsonNameOf(field)) ?? value.fields.get(field.protoName);
    if (part === undefined || part.kind === "null") continue;
    init[field.localName] = field.repeated ? readList(field, part, depth) : readValue(field, part, depth);
  }

  return type.create(init as Partial<T>);
}

function readList(field: FieldInfo, value: RawValue, depth: number): unknown[] {
  if (value.kind === "array") return value.elements.map((element) => readValue(field, element, depth));
  if (field.type !== "enum" || value.kind !== "string") throw misfit(value.kind, "[]json.RawMessage");
  readValue(field, value, depth);
  throw new JsonFieldError(`invalid target "slice" for enum ${field.enumName}`);
}

/** Reads one value. `null` can occur here only as an array element, and yields the default value. */
function readValue(field: FieldInfo, value: RawValue, depth: number): unknown {
  switch (field.type) {
    case "message":
      return messageFromRaw(field.message!(), value, depth + 1);
    case "bytes":
      return readBytes(value);
    case "string":
      if (value.kind === "string") return JSON.parse(value.text);
      if (value.kind === "null") return "";
      throw misfit(value.kind, "string");
    case "bool":
      if (value.kind === "bool" || value.kind === "null") return value.text === "true";
      throw misfit(value.kind, "bool");
    case "enum": {
      if (value.kind !== "string") return Number(readNumber(value, { goType: field.enumName!, bits: 32 }));
      const name = value.text.slice(1, -1);
      const numbers = field.enumValues!;
      if (Object.hasOwn(numbers, name)) return numbers[name];
      throw new JsonFieldError(`unknown value ${JSON.stringify(name)} for enum ${field.enumName}`);
    }
    case "int64":
    case "uint64":
    case "int32":
    case "uint32": {
      // If the number is quoted, the content of the string is parsed as JSON again.
      const number = value.kind === "string" ? loneRawValue(value.text.slice(1, -1)) : value;
      const bits = field.type.endsWith("64") ? 64 : 32;
      return fieldInteger(field, readNumber(number, { goType: field.type, bits }));
    }
    default:
      return field.type satisfies never;
  }
}

function readNumber(value: RawValue, { goType, bits }: { readonly goType: string; readonly bits: number }): bigint {
  if (value.kind === "null") return 0n;
  if (value.kind !== "number") throw misfit(value.kind, goType);
  const isShort = /^-?\d{1,20}$/.test(value.text);
  const whole = isShort ? BigInt(value.text) : 0n;
  const held = goType.startsWith("uint") ? BigInt.asUintN(bits, whole) : BigInt.asIntN(bits, whole);
  if (!isShort || held !== whole) throw misfit(`number ${value.text}`, goType);
  return whole;
}

function readBytes(value: RawValue): Uint8Array {
  if (value.kind === "null") return new Uint8Array(0);
  if (value.kind === "array")
    return Uint8Array.from(value.elements, (one) => Number(readNumber(one, { goType: "uint8", bits: 8 })));
  if (value.kind !== "string") throw misfit(value.kind, "[]uint8");
  const text = JSON.parse(value.text) as string;
  const at = badByteOf(text);
  if (at !== undefined) throw new JsonFieldError(`illegal base64 data at input byte ${at}`);
  return decodeBase64(text)!;
}

/**
 * Returns the offset at which Go's decoder of padded base64 rejects a text, or undefined if the text is valid. The
 * offset is that of an invalid character, or of the start of an incomplete group of four. Line breaks are allowed
 * anywhere.
 */
function badByteOf(text: string): number | undefined {
  const lineEnds = /[\r\n]*/y;
  const start = /^[A-Za-z0-9+/]*/.exec(text)![0].length;

  let at = start - (start % 4);
  const next = (): string => {
    lineEnds.lastIndex = at;
    lineEnds.test(text);
    at = lineEnds.lastIndex;
    return text.charAt(at++);
  };

  for (;;) {
    for (let place = 0; place < 4; place++) {
      const char = next();
      if (char === "") return place === 0 ? undefined : text.length - place;
      if (/[A-Za-z0-9+/]/.test(char)) continue;
      if (char !== "=" || place < 2) return at - 1;

      if (place === 2) {
        const second = next();
        if (second !== "=") return second === "" ? text.length : at - 2;
      }

      return next() === "" ? undefined : at - 1;
    }
  }
}

function misfit(what: string, goType: string): JsonFieldError {
  return new JsonFieldError(`json: cannot unmarshal ${what} into Go value of type ${goType}`);
}
