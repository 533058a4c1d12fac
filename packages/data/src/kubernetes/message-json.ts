/**
 * Turns a protobuf message into the JSON that Kubernetes prints for it. Values stay JSON text throughout, so no integer
 * is rounded. Nothing is dropped: a field that the schema lacks, or that does not have the schema's type, appears as
 * `"#NUMBER"`.
 */
import { strictText } from "../lines/index.ts";
import { arrayJson, leafJson } from "./leaf-json.ts";
import type { Field, Message } from "./schema.ts";
import { type WireFields, type WireValue, wireFields } from "./wire-fields.ts";

const zeroValues = new Set(['""', "0", "false", "null", "{}"]);

/** Maximum nesting depth to which unknown fields are decoded as messages. Deeper ones are shown as text or Base64. */
const unknownDepthMax = 16;

/** Returns the members of a message's JSON object, each as `"name":value`. */
export function jsonMembers(message: Message, fields: WireFields): string[] {
  const members: string[] = [];
  const unknown = new Map(fields);

  for (const field of message) {
    const values = fields.get(field.number);
    const json = values && fieldJson(field, values);
    if (json === undefined) continue;
    unknown.delete(field.number);

    if (field.form === "inline") members.push(json);
    else if (field.form !== "omitZero" || !zeroValues.has(json)) members.push(`"${field.name}":${json}`);
  }

  return [...members.filter((member) => member !== ""), ...unknownMembers(unknown, 0)];
}

function fieldJson(field: Field, values: readonly WireValue[]): string | undefined {
  const { type, form } = field;
  if (form === "list") return arrayJson(values.map((value) => valueJson(type, value)));
  if (form === "map") {
    const entries = values.map((value) => mapEntryJson(type, value));
    return entries.includes(undefined) ? undefined : `{${entries.join(",")}}`;
  }

  const [value] = values;
  if (value === undefined || values.length > 1) return undefined;
  return form === "inline" ? inlineMembers(field, value) : valueJson(type, value);
}

function valueJson(type: Field["type"], value: WireValue): string | undefined {
  if (typeof type === "string") return leafJson(type, value);
  const fields = fieldsOf(value);
  return fields && `{${jsonMembers(type, fields).join(",")}}`;
}

/**
 * Returns the JSON members of an inlined message, joined by commas. An unknown field is named `#OUTER.INNER`, because
 * the parent may have a field with the same number.
 */
function inlineMembers({ type, number }: Field, value: WireValue): string | undefined {
  const fields = fieldsOf(value);
  if (fields === undefined || typeof type === "string") return undefined;
  return jsonMembers(type, fields)
    .map((member) => member.replace(/^"#/, `"#${number}.`))
    .join(",");
}

function mapEntryJson(type: Field["type"], entry: WireValue): string | undefined {
  const fields = fieldsOf(entry);
  if (fields === undefined) return undefined;

  const key = leafJson("string", fields.get(1)?.at(-1) ?? new Uint8Array(0));
  const value = valueJson(type, fields.get(2)?.at(-1) ?? new Uint8Array(0));
  return key && value && `${key}:${value}`;
}

function unknownMembers(fields: WireFields, depth: number): string[] {
  return Array.from(fields, ([number, values]) => {
    const elements = values.map((value) => unknownJson(value, depth));
    return `"#${number}":${elements.length === 1 ? elements[0] : arrayJson(elements)}`;
  });
}

/**
 * Returns the JSON of an unknown field's value, by guessing its type: a number, a line of text, a message, other text,
 * or bytes.
 */
function unknownJson(value: WireValue, depth: number): string {
  if (typeof value === "bigint") return String(value);

  const text = strictText(value);
  const isLine = text !== undefined && !/\p{Cc}/u.test(text);
  const fields = isLine || depth >= unknownDepthMax ? undefined : wireFields(value);
  if (fields !== undefined) return `{${unknownMembers(fields, depth + 1).join(",")}}`;

  return text === undefined ? `{"base64":${leafJson("bytes", value)}}` : JSON.stringify(text);
}

function fieldsOf(value: WireValue): WireFields | undefined {
  return typeof value === "bigint" ? undefined : wireFields(value);
}
