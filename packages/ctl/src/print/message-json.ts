/**
 * Messages as JSON, as Go writes the structures of etcd's client library: names as in the .proto files, what is zero or empty left
 * out, bytes in base64, numbers and enumerations as numbers.
 */
import type { FieldInfo, MessageType } from "@etcd-ts/proto";

/** Returns a text in quotes, with what could end a script element escaped. */
export function quoteJson(text: string): string {
  return JSON.stringify(text).replace(
    /[<>&\u2028\u2029]/g,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

const chunkBytes = 6144;

/** Returns bytes as text in base64. */
export function toBase64(bytes: Uint8Array): string {
  let text = "";
  for (let at = 0; at < bytes.length; at += chunkBytes) {
    text += btoa(String.fromCharCode(...bytes.subarray(at, at + chunkBytes)));
  }
  return text;
}

/** Returns a message as JSON. */
export function messageJson<T>(type: MessageType<T>, message: T): string {
  return `{${membersOf(type, message).join(",")}}`;
}

/** Returns the members of a message's JSON, for what is printed as one object with others. */
export function membersOf<T>(type: MessageType<T>, message: T): string[] {
  const values = message as Readonly<Record<string, unknown>>;
  const members: string[] = [];
  for (const field of type.fields) {
    // The output is that of etcdctl 3.7, which does not know this field of response headers.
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
  if (value instanceof Uint8Array) return `"${toBase64(value)}"`;
  return typeof value === "string" ? quoteJson(value) : String(value);
}
