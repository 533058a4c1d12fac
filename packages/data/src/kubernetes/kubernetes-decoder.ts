/**
 * Decodes the values that kube-apiserver stores into readable text. It handles built-in kinds in protobuf, custom
 * resources in JSON, either of them in a compression frame, and encrypted values.
 */
import { escapeJsonControls, jsonLines, strictText } from "../lines/index.ts";
import { type DeflateFrame, readFrame } from "./compression-frame.ts";
import { maskSecret } from "./mask-secret.ts";
import { jsonMembers } from "./message-json.ts";
import { loadSchema, type Schema } from "./schema.ts";
import { type WireFields, wireFields } from "./wire-fields.ts";

/** A readable form of a value. `text` has no control character except line feeds. */
export interface DecodedValue {
  /** For an `object` and a `masked` Secret, the text is indented JSON. Otherwise it is a one-line description. */
  readonly form: "object" | "masked" | "encrypted" | "damaged";
  readonly text: string;
}

/** Returns the readable form of a value, or undefined if it is not from Kubernetes. Never throws. */
export type KubernetesDecoder = (
  value: Uint8Array,
  options?: { readonly showSecrets?: boolean },
) => DecodedValue | undefined;

/** Decompresses raw DEFLATE data. Returns undefined if it is malformed, or if the result would exceed `bytesMax`. */
export type Inflate = (data: Uint8Array, bytesMax: number) => Uint8Array | undefined;

const protobufMagic = "k8s\0";
const encryptedPrefix = /^k8s:enc:(?:([\w-]+):v\d+:([ -9;-~]*):)?/;
const prefixBytesMax = 256;

/**
 * Loads the table of built-in kinds and returns a decoder. Without `inflate`, a compressed object counts as damaged.
 */
export async function loadKubernetesDecoder(inflate?: Inflate): Promise<KubernetesDecoder> {
  const schema = await loadSchema();

  return (value, { showSecrets = false } = {}) => {
    const frame = readFrame(value);
    if (frame === undefined) return decodeObject(schema, value, showSecrets);

    const object =
      frame.kind === "deflate" ? inflated(frame, inflate) : frame.kind === "stored" ? frame.body : undefined;
    const problem = frame.kind === "unknown" ? "unknown compression of a" : "damaged";
    const decoded = object && decodeObject(schema, object, showSecrets);
    return decoded ?? { form: "damaged", text: `<${problem} Kubernetes object, ${value.length} bytes>` };
  };
}

function inflated({ body, plainBytes }: DeflateFrame, inflate: Inflate | undefined): Uint8Array | undefined {
  const object = inflate?.(body, plainBytes);
  return object?.length === plainBytes ? object : undefined;
}

function decodeObject(schema: Schema, value: Uint8Array, showSecrets: boolean): DecodedValue | undefined {
  const start = String.fromCharCode(...value.subarray(0, prefixBytesMax));
  const encrypted = encryptedPrefix.exec(start);
  if (encrypted !== null) {
    const [, provider, name] = encrypted;
    const how = provider === undefined ? "" : ` with ${provider} "${name}"`;
    return { form: "encrypted", text: `<encrypted by kube-apiserver${how}, ${value.length} bytes>` };
  }

  if (!start.startsWith(protobufMagic)) {
    return /^\s*\{/.test(start) ? fromJson(strictText(value), showSecrets) : undefined;
  }

  const decoded = fromJson(envelopeJson(schema, value.subarray(protobufMagic.length)), showSecrets);
  return decoded ?? { form: "damaged", text: `<damaged Kubernetes object, ${value.length} bytes>` };
}

/**
 * Converts a `runtime.Unknown` envelope to JSON. Its field 1 has the API version and the kind, field 2 the object, and
 * field 4 the object's content type.
 */
function envelopeJson(schema: Schema, bytes: Uint8Array): string | undefined {
  const envelope = wireFields(bytes);
  if (!envelope?.has(2)) return undefined;
  if (strictText(bytesOf(envelope, 4)) === "application/json") return strictText(bytesOf(envelope, 2));

  const type = wireFields(bytesOf(envelope, 1));
  const apiVersion = type && strictText(bytesOf(type, 1));
  const kind = type && strictText(bytesOf(type, 2));
  const fields = wireFields(bytesOf(envelope, 2));
  if (!apiVersion || !kind || fields === undefined) return undefined;

  const typeMembers = [`"apiVersion":${JSON.stringify(apiVersion)}`, `"kind":${JSON.stringify(kind)}`];
  return `{${[...typeMembers, ...jsonMembers(schema(apiVersion, kind), fields)].join(",")}}`;
}

function bytesOf(fields: WireFields, number: number): Uint8Array {
  const value = fields.get(number)?.at(-1);
  return value instanceof Uint8Array ? value : new Uint8Array(0);
}

function fromJson(json: string | undefined, showSecrets: boolean): DecodedValue | undefined {
  const indented = json && jsonLines(json);
  if (!indented) return undefined;

  const object = JSON.parse(indented) as Record<string, unknown>;
  if (typeof object["apiVersion"] !== "string" || typeof object["kind"] !== "string") return undefined;
  if (showSecrets || object["kind"] !== "Secret") return { form: "object", text: escapeJsonControls(indented) };

  return { form: "masked", text: escapeJsonControls(JSON.stringify(maskSecret(object), undefined, 2)) };
}
