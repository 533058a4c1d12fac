/**
 * Writes messages as JSON, as Go's gateway does: field names from the .proto files, 64-bit integers as strings, enums
 * by name, bytes in padded base64, and defaults omitted. The output is bytes in pieces, so that a long response is
 * never in memory as one string.
 */

import type { FieldInfo, MessageType } from "@etcd-ts/proto";
import { decodeStrictText } from "@etcd-ts/proto";
import { quote } from "../../lib/go-json.ts";

/**
 * The JSON encoding of bytes fields: `base64` as in etcd, or `utf8`: a string for valid UTF-8, and otherwise
 * `{"base64": "…"}`.
 */
export type BytesForm = "base64" | "utf8";

const pieceBytes = 64 * 1024;
const encoder = new TextEncoder();
const alphabet = encoder.encode("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/");
const padding = 0x3d;

/** Yields a message's JSON in chunks of about 64 KiB, or more for a single larger value. Chunks share no memory. */
export function* jsonPieces<T>(
  type: MessageType<T>,
  message: T,
  form: BytesForm,
): Generator<Uint8Array<ArrayBuffer>, void, undefined> {
  const out = new JsonBytes(form);
  out.text("{");

  let separator = "";
  for (const field of type.fields) {
    const value = (message as Record<string, unknown>)[field.localName];
    if (isLeftOut(field, value)) continue;

    out.text(`${separator}"${field.protoName}":`);
    separator = ",";

    if (field.repeated) {
      let before = "[";
      for (const element of value as readonly unknown[]) {
        out.text(before);
        out.value(field, element);
        before = ",";
        if (out.length >= pieceBytes) yield out.take();
      }
      out.text("]");
    } else out.value(field, value);
  }

  out.text("}");
  yield out.take();
}

/** Returns whether a field is omitted because it has its default value. */
export function isLeftOut(field: FieldInfo, value: unknown): boolean {
  if (value === undefined) return true;
  if (field.repeated) return (value as readonly unknown[]).length === 0;
  if (field.oneof !== undefined || field.presence === "optional" || field.type === "message") return false;
  return value === 0 || value === 0n || value === false || value === "" || (value as Uint8Array).length === 0;
}

/** A growable buffer of UTF-8 encoded JSON. */
export class JsonBytes {
  readonly #form: BytesForm;
  #bytes = new Uint8Array(1024);
  length = 0;

  constructor(form: BytesForm) {
    this.#form = form;
  }

  /** Returns the bytes written so far, and empties the buffer. */
  take(): Uint8Array<ArrayBuffer> {
    const taken = this.#bytes.subarray(0, this.length);
    this.#bytes = new Uint8Array(pieceBytes);
    this.length = 0;
    return taken;
  }

  text(text: string): void {
    // No UTF-16 code unit takes more than three bytes in UTF-8.
    this.#reserve(text.length * 3);
    this.length += encoder.encodeInto(text, this.#bytes.subarray(this.length)).written;
  }

  /** Writes a field's value, or one element of a repeated field. */
  value(field: FieldInfo, value: unknown): void {
    switch (field.type) {
      case "message":
        return this.#message(field.message!(), value as Record<string, unknown>);
      case "bytes":
        return this.#form === "base64" ? this.#base64(value as Uint8Array) : this.#textOrBase64(value as Uint8Array);
      case "string":
        return this.text(quote(value as string));
      case "int64":
      case "uint64":
        return this.text(`"${value}"`);
      case "enum": {
        const name = Object.entries(field.enumValues ?? {}).find(([, number]) => number === value)?.[0];
        return this.text(name === undefined ? String(value) : `"${name}"`);
      }
      case "bool":
      case "int32":
      case "uint32":
        return this.text(String(value));
      default:
        field.type satisfies never;
    }
  }

  #message(type: MessageType<unknown>, message: Record<string, unknown>): void {
    let before = "{";
    for (const field of type.fields) {
      const value = message[field.localName];
      if (isLeftOut(field, value)) continue;

      this.text(`${before}"${field.protoName}":`);
      before = ",";

      if (!field.repeated) {
        this.value(field, value);
        continue;
      }

      for (const [at, element] of (value as readonly unknown[]).entries()) {
        this.text(at === 0 ? "[" : ",");
        this.value(field, element);
      }

      this.text("]");
    }
    this.text(before === "{" ? "{}" : "}");
  }

  #textOrBase64(bytes: Uint8Array): void {
    try {
      this.text(quote(decodeStrictText(bytes)));
    } catch {
      this.text('{"base64":');
      this.#base64(bytes);
      this.text("}");
    }
  }

  #base64(bytes: Uint8Array): void {
    this.#reserve(Math.ceil(bytes.length / 3) * 4 + 2);
    const out = this.#bytes;
    let end = this.length;
    out[end++] = 0x22;

    const whole = bytes.length - (bytes.length % 3);
    for (let at = 0; at < whole; at += 3) {
      const group = (bytes[at]! << 16) | (bytes[at + 1]! << 8) | bytes[at + 2]!;
      out[end++] = alphabet[group >> 18]!;
      out[end++] = alphabet[(group >> 12) & 63]!;
      out[end++] = alphabet[(group >> 6) & 63]!;
      out[end++] = alphabet[group & 63]!;
    }

    if (whole < bytes.length) {
      const second = bytes[whole + 1];
      const group = (bytes[whole]! << 16) | ((second ?? 0) << 8);
      out[end++] = alphabet[group >> 18]!;
      out[end++] = alphabet[(group >> 12) & 63]!;
      out[end++] = second === undefined ? padding : alphabet[(group >> 6) & 63]!;
      out[end++] = padding;
    }

    out[end++] = 0x22;
    this.length = end;
  }

  #reserve(more: number): void {
    if (this.length + more <= this.#bytes.length) return;
    const larger = new Uint8Array(Math.max(this.#bytes.length * 2, this.length + more));
    larger.set(this.#bytes.subarray(0, this.length));
    this.#bytes = larger;
  }
}
