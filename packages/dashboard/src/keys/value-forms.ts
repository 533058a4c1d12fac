/** The ways to read a value: as a decoded Kubernetes object, as indented JSON, as text, or as bytes. */
import { frameMagic, jsonLines, type KubernetesDecoder, loadKubernetesDecoder } from "@etcd-ts/data";
import { useMemo } from "preact/hooks";
import { type ByteString, toArray, utf8Bytes, utf8Text } from "../lib/byte-string.ts";
import { hexLines } from "../lib/hex-lines.ts";
import { protobufMagic } from "../lib/kubernetes-object.ts";
import { shownLines } from "../lib/shown-text.ts";
import type { Language } from "../lib/syntax-tokens.ts";
import { useRequest } from "../ui/index.ts";
import { useUnframed } from "./use-unframed.ts";

/** A format in which a value can be displayed. */
export type ValueForm = "decoded" | "text" | "json" | "hex";

/** A value, and its JSON if it is a Kubernetes object in protobuf or in a compression frame. */
export interface ReadableValue {
  readonly bytes: ByteString;
  readonly decoded: string | undefined;
}

let loadedDecoder: KubernetesDecoder | undefined;

/**
 * Returns the Kubernetes decoder, or undefined until it has loaded. The decoder is fetched only if one of the values
 * needs it.
 */
function useDecoder(values: readonly ByteString[]): KubernetesDecoder | undefined {
  const isNeeded = values.some(needsDecoder);
  const load = async () => {
    if (isNeeded) loadedDecoder ??= await loadKubernetesDecoder();
  };

  useRequest(load, { about: [isNeeded] });
  return loadedDecoder;
}

function needsDecoder(value: ByteString): boolean {
  return value.startsWith(protobufMagic) || value.startsWith(frameMagic);
}

/**
 * Returns each value together with its decoded form. Secrets are not masked, so show the result only inside a
 * `SecretGuard`.
 */
export function useReadable(values: readonly ByteString[]): readonly ReadableValue[] {
  const decode = useDecoder(values);
  const contents = useUnframed(values) ?? values;

  const readableOf = (bytes: ByteString, at: number): ReadableValue => {
    const result = needsDecoder(bytes) ? decode?.(toArray(contents[at]!), { showSecrets: true }) : undefined;
    return { bytes, decoded: result?.form === "object" ? result.text : undefined };
  };
  return useMemo(() => values.map(readableOf), [decode, ...values, ...contents]);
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

/**
 * Returns the language for syntax highlighting. For the text form, it is guessed from the first line that is not a
 * comment.
 */
export function languageOf(lines: string, form: ValueForm): Language | undefined {
  if (form !== "text") return form === "hex" ? undefined : "json";

  const [first = ""] = /^[^#;\n].*/m.exec(lines) ?? [];
  if (/^(---|(- )?[\w./-]+:( |\\r|$))/.test(first)) return "yaml";
  return /^(\[[\w. -]+\]|[\w.-]+ *= *[^=\s])/.test(first) ? "ini" : undefined;
}
