/** Encodes and decodes the JSON objects that etcd-ts adds to the membership, in log entries and in the store. */
import { encodeText } from "@etcd-ts/proto";
import { parseJson } from "../../lib/parse-json.ts";

/** Returns an object as JSON in UTF-8. */
export function encodeJson(value: object): Uint8Array {
  return encodeText(JSON.stringify(value));
}

/** Returns the fields of a JSON object. Any other input has no fields. */
export function decodeJson(bytes: Uint8Array): Record<string, unknown> {
  return fieldsOf(parseJson(bytes));
}

/** Returns the fields of a value if it is an object, and otherwise none. */
export function fieldsOf(value: unknown): Record<string, unknown> {
  return typeof value === "object" ? { ...value } : {};
}
