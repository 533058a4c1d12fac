/** Turns the requests of a recording into what is sent: variables get their values, and abbreviations are expanded. */
import protobuf from "protobufjs";
import { isObject, type Json, mapFields, printed, rewrite, valueAt } from "../json.ts";
import type { CallMetadata } from "./scenario.ts";
import type { Message, Value } from "./schema.ts";
import type { Variables } from "./variables.ts";

/**
 * Builds a message of the protobuf type `type` from a recorded request. Throws if the request has a field that the type
 * lacks.
 */
export function buildMessage(
  request: Json,
  { type, variables }: { type: protobuf.Type; variables: Variables },
): Message {
  if (request === undefined || request === null) return {};
  if (!isObject(request)) throw new Error(`${printed(request)} is not a ${type.name}`);

  return mapFields(request, (value, name) => {
    const field = type.fields[name];
    if (field === undefined) throw new Error(`${type.name} has no field ${name}`);

    const build = (item: Json) => buildValue(item, { field, variables });
    return Array.isArray(value) ? value.map(build) : build(value);
  });
}

/** Returns the metadata that a step sends. */
export function buildMetadata({ token, meta }: CallMetadata, variables: Variables): Record<string, string> {
  const metadata = token === undefined ? { ...meta } : { token, ...meta };
  return mapFields(metadata, (value) => variables.resolveText(value));
}

/** Returns the body of a gateway request, or `undefined` if it has none. */
export function buildJson(body: Json, variables: Variables): string | undefined {
  const resolved = rewrite(body, (value) => {
    if (typeof value === "string") return variables.resolve(value);

    const key = valueAt(value, "$b64of");
    return key === undefined ? repeatedText(value) : buildBytes(key, variables).toString("base64");
  });
  return JSON.stringify(resolved);
}

function buildValue(value: Json, { field, variables }: { field: protobuf.Field; variables: Variables }): Value {
  if (field.resolvedType instanceof protobuf.Type) return buildMessage(value, { type: field.resolvedType, variables });
  if (field.type === "bytes") return buildBytes(value ?? "", variables);
  if (field.type === "string") return repeatedText(value) ?? variables.resolveText(String(value));
  if (typeof value === "number" || typeof value === "boolean") return value;
  return variables.resolve(String(value));
}

function buildBytes(value: Json, variables: Variables): Buffer {
  const base64 = valueAt(value, "$b64");
  if (typeof base64 === "string") return Buffer.from(base64, "base64");

  const text = typeof value === "string" ? variables.resolveKey(value) : repeatedText(value);
  if (text === undefined) throw new Error(`bytes must be text, $b64 or $rep, not ${printed(value)}`);
  return Buffer.from(text);
}

/**
 * For a value of the form `{"$rep": [text, count]}`, returns `text` repeated `count` times. Returns `undefined` for
 * other values.
 */
function repeatedText(value: Json): string | undefined {
  const repetition = valueAt(value, "$rep");
  return Array.isArray(repetition) ? String(repetition[0]).repeat(Number(repetition[1])) : undefined;
}
