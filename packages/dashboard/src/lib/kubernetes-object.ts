/** Reads the type and metadata of an object that kube-apiserver has stored, as protobuf or as JSON. */
import { frameMagic } from "@etcd-ts/data";
import { type ByteString, utf8Text } from "./byte-string.ts";

/** The type and identity of an object. Annotations are left out, because they can hold a copy of a Secret's data. */
export interface KubernetesObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly name: string;
  readonly namespace: string;
  readonly labels: readonly (readonly [name: string, value: string])[];
}

/** The first bytes of an object that is stored as protobuf. */
export const protobufMagic = "k8s\0";
const varintBytesMax = 10;

/**
 * Returns the object in a value; undefined if there is none. For a truncated protobuf, returns the fields that are
 * present.
 */
export function decodeKubernetesObject(value: ByteString): KubernetesObject | undefined {
  const object = value.startsWith(protobufMagic) ? fromProtobuf(value.slice(protobufMagic.length)) : fromJson(value);
  return object?.kind && object.apiVersion ? object : undefined;
}

/** Returns whether a value is a Secret, may be the start of one, or is a compression frame, which may hold one. */
export function mayBeSecret(value: ByteString): boolean {
  if (value.startsWith(frameMagic)) return true;

  const object = decodeKubernetesObject(value);
  if (object !== undefined) return object.kind === "Secret";
  if (!/^\s*\{/.test(value)) return false;
  // Also look for a `data` or `stringData` field, because truncated JSON may contain the data but end before the kind.
  const hasData = /"apiVersion"\s*:\s*"v1"/.test(value) && /"(data|stringData)"\s*:/.test(value);
  return /"kind"\s*:\s*"Secret"/.test(value) || (hasData && !/"kind"\s*:\s*"ConfigMap"/.test(value));
}

/**
 * Reads a `runtime.Unknown`, whose field 1 is the type and field 2 the object. Every object's field 1 is its
 * `ObjectMeta`.
 */
function fromProtobuf(envelope: ByteString): KubernetesObject {
  const field = (message: ByteString, number: number) => fieldsOf(message, number)[0] ?? "";
  const text = (message: ByteString, number: number) => utf8Text(field(message, number)) ?? "";
  const type = field(envelope, 1);
  const metadata = field(field(envelope, 2), 1);
  return {
    apiVersion: text(type, 1),
    kind: text(type, 2),
    name: text(metadata, 1),
    namespace: text(metadata, 3),
    labels: fieldsOf(metadata, 11).map((entry) => [text(entry, 1), text(entry, 2)]),
  };
}

/** Returns the length-delimited fields with this number, up to the first malformed field. */
function fieldsOf(message: ByteString, number: number): ByteString[] {
  const found: ByteString[] = [];
  let at = 0;
  const varint = () => {
    let value = 0;
    for (let count = 0; count < varintBytesMax && at < message.length; count++) {
      const byte = message.charCodeAt(at++);
      value += (byte & 0x7f) * 128 ** count;
      if (byte < 0x80) break;
    }
    return value;
  };
  while (at < message.length) {
    const tag = varint();
    const wireType = tag % 8;
    if (wireType === 0) varint();
    else if (wireType === 1) at += 8;
    else if (wireType === 5) at += 4;
    else if (wireType === 2) {
      const length = varint();
      if (tag === number * 8 + wireType) found.push(message.slice(at, at + length));
      at += length;
    } else break;
  }
  return found;
}

function fromJson(value: ByteString): KubernetesObject | undefined {
  if (!/^\s*\{/.test(value)) return undefined;
  const text = (one: unknown) => (typeof one === "string" ? one : "");
  try {
    const { apiVersion, kind, metadata } = JSON.parse(utf8Text(value) ?? "");
    return {
      apiVersion: text(apiVersion),
      kind: text(kind),
      name: text(metadata?.name),
      namespace: text(metadata?.namespace),
      labels: Object.entries(metadata?.labels ?? {}).map(([name, one]) => [name, text(one)]),
    };
  } catch {
    return undefined;
  }
}
