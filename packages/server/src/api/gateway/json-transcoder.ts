/**
 * Converts an encoded message to JSON as its bytes arrive, for responses that are too large to decode at once. The
 * result equals that of `jsonPieces`, provided that the fields arrive in the order of their declaration.
 *
 * It buffers at most one incomplete field. A nested message larger than `wholeBytesMax` is converted field by field,
 * not buffered.
 */
import type { FieldInfo, MessageType } from "@etcd-ts/proto";
import { joined } from "../../lib/bytes.ts";
import { type BytesForm, isLeftOut, JsonBytes } from "./json-writer.ts";

const wholeBytesMax = 64 * 1024;
const lengthDelimited = 2;

/** The state of one protobuf message whose JSON object has been opened but not yet closed. */
interface Frame {
  readonly type: MessageType<unknown>;
  /** The position in the input at which the message ends. */
  readonly endAt: number;
  /** The field that was written last. If it is a repeated field, its JSON array is still open. */
  last: FieldInfo | undefined;
}

/** Transcodes one message of a known size. Its fields must be varints or length-delimited, and not packed. */
export class JsonTranscoder {
  readonly #out: JsonBytes;
  readonly #frames: Frame[];
  #held: Uint8Array = new Uint8Array(0);
  /** The position in the input of the first byte of `#held`. */
  #heldAt = 0;

  constructor(type: MessageType<unknown>, { sizeBytes, form }: { sizeBytes: number; form: BytesForm }) {
    this.#out = new JsonBytes(form);
    this.#out.text("{");
    this.#frames = [{ type, endAt: sizeBytes, last: undefined }];
  }

  /**
   * Consumes the next bytes of the message, and returns the JSON that can be produced so far. The caller may reuse
   * `bytes` afterwards.
   */
  push(bytes: Uint8Array): Uint8Array {
    const input = this.#held.length === 0 ? bytes : joined([this.#held, bytes]);
    let at = 0;
    for (let frame = this.#frames.at(-1); frame !== undefined; frame = this.#frames.at(-1)) {
      if (this.#heldAt + at === frame.endAt) {
        this.#out.text(frame.last?.repeated === true ? "]}" : "}");
        this.#frames.pop();
        continue;
      }
      const next = this.#readField(frame, input, at);
      if (next === undefined) break;
      at = next;
    }

    this.#held = new Uint8Array(input.subarray(at));
    this.#heldAt += at;
    return this.#out.take();
  }

  /**
   * Writes the JSON of the field at offset `start`. For a large nested message, only opens its object. Returns the next
   * offset, or undefined if more input is needed.
   */
  #readField(frame: Frame, input: Uint8Array, start: number): number | undefined {
    const tag = varintAt(input, start);
    const number = tag && varintAt(input, tag.end);
    if (tag === undefined || number === undefined) return undefined;

    const field = frame.type.fields.find((one) => one.number === tag.value >>> 3);
    const end = number.end + ((tag.value & 7) === lengthDelimited ? number.value : 0);
    if (field?.type === "message" && number.value > wholeBytesMax) {
      this.#begin(frame, field);
      this.#out.text("{");
      this.#frames.push({ type: field.message!(), endAt: this.#heldAt + end, last: undefined });
      return number.end;
    }

    if (end > input.length) return undefined;
    if (field === undefined) return end;

    const value = (frame.type.decode(input.subarray(start, end)) as Record<string, unknown>)[field.localName];
    if (isLeftOut(field, value)) return end;

    this.#begin(frame, field);
    this.#out.value(field, field.repeated ? (value as unknown[])[0] : value);
    return end;
  }

  #begin(frame: Frame, field: FieldInfo): void {
    const { last } = frame;
    frame.last = field;
    if (last === field) return this.#out.text(",");
    const separator = last === undefined ? "" : last.repeated ? "]," : ",";
    this.#out.text(`${separator}"${field.protoName}":${field.repeated ? "[" : ""}`);
  }
}

/** Returns the varint at a position, exact up to 53 bits; undefined if it is incomplete. */
function varintAt(input: Uint8Array, start: number): { value: number; end: number } | undefined {
  let value = 0;
  for (let at = start, scale = 1; at < input.length; at++, scale *= 128) {
    value += (input[at]! & 0x7f) * scale;
    if (input[at]! < 0x80) return { value, end: at + 1 };
  }
  return undefined;
}
