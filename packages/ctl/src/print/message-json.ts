/**
 * Formats messages as JSON, as Go does for the structs of etcd's client library: field names from the .proto files,
 * zero values omitted, bytes in base64, and numbers and enums as numbers.
 */
import { encodeBase64 } from "@etcd-ts/data";
import { type FieldInfo, type MessageType, quoteJson } from "@etcd-ts/proto";

/** Returns a message as JSON. */
export function messageJson<T>(type: MessageType<T>, message: T): string {
  return `{${membersOf(type, message).join(",")}}`;
}

/** Returns the `"name":value` pairs of a message's JSON object, for merging into another object. */
export function membersOf<T>(type: MessageType<T>, message: T): string[] {
  const values = message as Readonly<Record<string, unknown>>;
  const members: string[] = [];
  for (const field of type.fields) {
    // Omit the response header's `leader_id`, to match the output of Go's etcdctl 3.7, which does not know that field.
    if (field.protoName === "leader_id") continue;
    const value = values[field.localName];
    if (!isEmpty(value)) members.push(`"${field.protoName}":${valueJson(field, value)}`);
  }

  return members;
}

function isEmpty(value: unknown): boolean {
  const hasNoLength =
    (Array.isArray(value) || value instanceof Uint8Array || typeof value === "string") && value.length === 0;
  return value === undefined || value === 0 || value === 0n || value === false || hasNoLength;
}

function valueJson(field: FieldInfo, value: unknown): string {
  if (Array.isArray(value)) return `[${value.map((item) => scalarJson(field, item)).join(",")}]`;
  return scalarJson(field, value);
}

function scalarJson(field: FieldInfo, value: unknown): string {
  if (field.message !== undefined) return messageJson(field.message(), value);
  if (value instanceof Uint8Array) return `"${encodeBase64(value)}"`;
  return typeof value === "string" ? quoteJson(value) : String(value);
}
