/**
 * Converts protobuf values to JSON: scalars, and the messages that Kubernetes prints as one value, such as times and
 * quantities.
 */
import { isJson, strictText } from "../lines/index.ts";
import type { LeafType } from "./schema.ts";
import { type WireFields, type WireValue, wireFields } from "./wire-fields.ts";

const empty = new Uint8Array(0);

/** Map from each message type that is printed as a single JSON value to the highest field number of that type. */
const fieldCounts = { time: 2, microTime: 2, json: 1, quantity: 1, intOrString: 3, strings: 1 } as const;

/** Returns the JSON text of a value, or undefined if the value is not of that type. */
export function leafJson(type: LeafType, value: WireValue): string | undefined {
  if (typeof value === "bigint") {
    if (type === "bool") return String(value !== 0n);
    return type === "int" ? String(value) : undefined;
  }

  if (type === "bool" || type === "int") return undefined;
  if (type === "bytes") return `"${btoa(Array.from(value, (byte) => String.fromCharCode(byte)).join(""))}"`;
  if (type === "string") {
    const text = strictText(value);
    return text === undefined ? undefined : JSON.stringify(text);
  }

  const fields = wireFields(value);
  if (fields === undefined || [...fields.keys()].some((number) => number > fieldCounts[type])) return undefined;
  return wrapperJson(type, fields);
}

/** Returns a JSON array of the elements, or undefined if any element is undefined. */
export function arrayJson(elements: readonly (string | undefined)[]): string | undefined {
  return elements.includes(undefined) ? undefined : `[${elements.join(",")}]`;
}

function wrapperJson(type: keyof typeof fieldCounts, fields: WireFields): string | undefined {
  const [first, second, third] = [1, 2, 3].map((number) => fields.get(number)?.at(-1));
  switch (type) {
    case "time":
      return fields.size === 0 ? "null" : timeJson(first ?? 0n);
    case "microTime":
      return fields.size === 0 ? "null" : timeJson(first ?? 0n, second ?? 0n);
    case "json":
      return embeddedJson(first ?? empty);
    case "quantity":
      return leafJson("string", first ?? empty);
    case "intOrString":
      return first === 1n ? leafJson("string", third ?? empty) : leafJson("int", second ?? 0n);
    case "strings":
      return arrayJson((fields.get(1) ?? []).map((value) => leafJson("string", value)));
    default:
      return type satisfies never;
  }
}

/** Formats a time as RFC 3339, with microseconds if `nanoseconds` is given. */
function timeJson(seconds: WireValue, nanoseconds?: WireValue): string | undefined {
  if (typeof seconds !== "bigint" || nanoseconds instanceof Uint8Array) return undefined;

  const date = new Date(Number(seconds) * 1000);
  if (Number.isNaN(date.getTime())) return undefined;

  const fraction = nanoseconds === undefined ? "" : `.${String(nanoseconds / 1000n).padStart(6, "0")}`;
  return `"${date.toISOString().replace(".000", fraction)}"`;
}

function embeddedJson(value: WireValue): string | undefined {
  const text = typeof value === "bigint" ? undefined : strictText(value);
  if (text === "") return "null";
  return text !== undefined && isJson(text) ? text : undefined;
}
