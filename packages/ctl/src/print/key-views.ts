/** Formats etcdctl's output for reads, writes and deletions of keys. */
import { DeleteRangeResponse, type KeyValue, PutResponse, RangeResponse } from "@etcd-ts/proto";
import type { Piece } from "../ports/index.ts";
import { goQuote, terminalText } from "../text/index.ts";
import { headerFields, leaseName, messageForms, type Style, type View } from "./view.ts";

/** Shows the keys that a range returned. */
export function rangeView(response: RangeResponse): View {
  return {
    ...messageForms(RangeResponse, response),
    *simple(style) {
      for (const kv of response.kvs) yield* simpleKey(kv, style);
    },
    *fields(style) {
      yield headerFields(response.header, style);
      for (const kv of response.kvs) yield keyFields(kv, { ...style, prefix: "" });
      yield `"More" : ${response.more}\n"Count" : ${response.count}\n`;
    },
  };
}

/** Shows the result of a put, with the previous value if it was requested. */
export function putView(response: PutResponse): View {
  const { header, prevKv } = response;
  return {
    ...messageForms(PutResponse, response),
    *simple(style) {
      yield "OK\n";
      if (prevKv !== undefined) yield* simpleKey(prevKv, style);
    },
    *fields(style) {
      yield headerFields(header, style);
      if (prevKv !== undefined) yield keyFields(prevKv, { ...style, prefix: "Prev" });
    },
  };
}

/** Shows the number of deleted keys and, optionally, the keys. */
export function deleteView(response: DeleteRangeResponse): View {
  const { header, deleted, prevKvs } = response;
  return {
    ...messageForms(DeleteRangeResponse, response),
    *simple(style) {
      yield `${deleted}\n`;
      for (const kv of prevKvs) yield* simpleKey(kv, style);
    },
    *fields(style) {
      yield `${headerFields(header, style)}"Deleted" : ${deleted}\n`;
      for (const kv of prevKvs) yield keyFields(kv, { ...style, prefix: "Prev" });
    },
  };
}

const hexEscapes = Array.from({ length: 256 }, (_, byte) => `\\x${byte.toString(16).padStart(2, "0")}`);

/** Returns the bytes as `--hex` prints them: `\x61\x62`. */
export function hexText(bytes: Uint8Array): string {
  let text = "";
  for (const byte of bytes) text += hexEscapes[byte];
  return text;
}

/** Yields a key and its value on separate lines: unchanged, decoded, or with every byte escaped as in `\x61`. */
export function* simpleKey({ key, value }: KeyValue, { isHex, valuesOnly, decoder }: Style): Generator<Piece> {
  if (decoder !== undefined) {
    if (!valuesOnly) yield `${terminalText(key)}\n`;
    yield `${decoder({ key, value })}\n`;
    return;
  }

  for (const bytes of valuesOnly ? [value] : [key, value]) {
    yield isHex ? hexText(bytes) : bytes;
    yield "\n";
  }
}

/** Returns a key and its metadata in the format `fields`, with `prefix` before each name. */
export function keyFields(kv: KeyValue, { isHex, prefix }: Style & { readonly prefix: string }): string {
  const fields = {
    Key: goQuote(kv.key),
    CreateRevision: kv.createRevision,
    ModRevision: kv.modRevision,
    Version: kv.version,
    Value: goQuote(kv.value),
    Lease: isHex ? leaseName(kv.lease) : kv.lease,
  };
  return Object.entries(fields)
    .map(([name, value]) => `"${prefix}${name}" : ${value}\n`)
    .join("");
}
