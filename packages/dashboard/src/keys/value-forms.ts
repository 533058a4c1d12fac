/** The ways to read a value: as a decoded Kubernetes object, as indented JSON, as text, or as bytes. */
import { jsonLines, type KubernetesDecoder, loadKubernetesDecoder } from "@etcd-ts/data";
import { type ByteString, toArray, utf8Bytes, utf8Text } from "../lib/byte-string.ts";
import { hexLines } from "../lib/hex-lines.ts";
import { protobufMagic } from "../lib/kubernetes-object.ts";
import { shownLines } from "../lib/shown-text.ts";
import type { Language } from "../lib/syntax-tokens.ts";
import { useRequest } from "../ui/index.ts";

/** A format in which a value can be displayed. */
export type ValueForm = "decoded" | "text" | "json" | "hex";

/** A value, and its JSON if it is a Kubernetes object in protobuf. */
export interface ReadableValue {
  readonly bytes: ByteString;
  readonly decoded: string | undefined;
}

let loadedDecoder: KubernetesDecoder | undefined;

/** Returns the Kubernetes decoder, or undefined until it has loaded. The decoder is fetched only if one of the values needs it. */
export function useDecoder(values: readonly ByteString[]): KubernetesDecoder | undefined {
  const isNeeded = values.some((value) => value.startsWith(protobufMagic));
  const load = async () => {
    if (isNeeded) loadedDecoder ??= await loadKubernetesDecoder();
  };

  useRequest(load, { about: [isNeeded] });
  return loadedDecoder;
}

/**
 * Returns the value, together with its JSON if it is a Kubernetes protobuf. Secrets are not masked, so show the result only inside
 * a `SecretGuard`.
 */
export function readableValue(bytes: ByteString, decode: KubernetesDecoder | undefined): ReadableValue {
  const result = bytes.startsWith(protobufMagic) ? decode?.(toArray(bytes), { showSecrets: true }) : undefined;
  return { bytes, decoded: result?.form === "object" ? result.text : undefined };
}

/** Returns the display formats that apply to a value, with the preferred one first. */
export function formsOf({ bytes, decoded }: ReadableValue): readonly ValueForm[] {
  if (decoded !== undefined) return ["decoded", "hex", "text"];

  const text = utf8Text(bytes);
  if (text === undefined || /(?![\t\n\r])\p{Cc}/u.test(text)) return ["hex", "text"];
  return jsonLines(text) === undefined ? ["text", "hex"] : ["json", "text", "hex"];
}

/** Returns a value as lines of text. */
export function valueLines({ bytes, decoded }: ReadableValue, form: ValueForm): string {
  if (form === "hex") return hexLines(bytes);
  if (form === "decoded" && decoded !== undefined) return decoded;

  const json = form === "json" ? jsonLines(utf8Text(bytes) ?? "") : undefined;
  return shownLines(json === undefined ? bytes : utf8Bytes(json));
}

/** Returns the language for syntax highlighting. For the text form, it is guessed from the first line that is not a comment. */
export function languageOf(lines: string, form: ValueForm): Language | undefined {
  if (form !== "text") return form === "hex" ? undefined : "json";

  const [first = ""] = /^[^#;\n].*/m.exec(lines) ?? [];
  if (/^(---|(- )?[\w./-]+:( |\\r|$))/.test(first)) return "yaml";
  return /^(\[[\w. -]+\]|[\w.-]+ *= *[^=\s])/.test(first) ? "ini" : undefined;
}
