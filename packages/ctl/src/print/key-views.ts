/**
 * Formats etcdctl's output for responses about keys and values: reads, writes, transactions and watches.
 */
import {
  type DeleteRangeResponse,
  DeleteRangeResponse as DeleteRangeType,
  type KeyValue,
  type mvccpb,
  type PutResponse,
  PutResponse as PutType,
  type RangeResponse,
  RangeResponse as RangeType,
  ResponseHeader,
  type TxnResponse,
  TxnResponse as TxnType,
  type WatchResponse,
  WatchResponse as WatchType,
} from "@etcd-ts/proto";
import type { Piece } from "../ports/index.ts";
import { goQuote, terminalText } from "../text/index.ts";
import { messageJson } from "./message-json.ts";
import { headerFields, leaseName, messageForms, type Style, type View } from "./view.ts";

/** Shows the keys that a range returned. */
export function rangeView(response: RangeResponse): View {
  return {
    ...messageForms(RangeType, response),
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
    ...messageForms(PutType, response),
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
    ...messageForms(DeleteRangeType, response),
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

/** Shows which branch of a transaction ran, and the responses to its requests. */
export function txnView(response: TxnResponse): View {
  const parts = response.responses.map((one): View | undefined => {
    if (one.responseRange !== undefined) return rangeView(one.responseRange);
    if (one.responsePut !== undefined) return putView(one.responsePut);
    return one.responseDeleteRange === undefined ? undefined : deleteView(one.responseDeleteRange);
  });
  return {
    ...messageForms(TxnType, response),
    json: () => txnJson(response),
    *simple(style) {
      yield response.succeeded ? "SUCCESS\n" : "FAILURE\n";
      for (const part of parts) {
        yield "\n";
        yield* part?.simple(style) ?? ["unexpected response\n"];
      }
    },
    *fields(style) {
      yield `${headerFields(response.header, style)}"Succeeded" : ${response.succeeded}\n`;
      for (const part of parts) yield* part?.fields?.(style) ?? ['"Unknown" : ""\n'];
    },
  };
}

/** Returns a TxnResponse as JSON. Each nested response is wrapped in a `Response` object, as etcdctl did before 3.7. */
function txnJson({ header, succeeded, responses }: TxnResponse): string {
  const members: string[] = [];
  if (header !== undefined) members.push(`"header":${messageJson(ResponseHeader, header)}`);
  if (succeeded) members.push('"succeeded":true');

  const list = responses.map(({ responseRange, responsePut, responseDeleteRange, responseTxn }) => {
    let inner = "";
    if (responseRange !== undefined) inner = `"response_range":${messageJson(RangeType, responseRange)}`;
    else if (responsePut !== undefined) inner = `"response_put":${messageJson(PutType, responsePut)}`;
    else if (responseDeleteRange !== undefined) {
      inner = `"response_delete_range":${messageJson(DeleteRangeType, responseDeleteRange)}`;
    } else if (responseTxn !== undefined) inner = `"response_txn":${txnJson(responseTxn)}`;
    return `{"Response":{${inner}}}`;
  });
  if (list.length > 0) members.push(`"responses":[${list.join(",")}]`);
  return `{${members.join(",")}}`;
}

/** Shows the events of a watch. */
export function watchView(response: WatchResponse): View {
  const { header, events, compactRevision, canceled, created, cancelReason } = response;
  return {
    json() {
      const { events: type } = { events: WatchType.fields.find(({ localName }) => localName === "events")!.message!() };
      const list = events.length === 0 ? "null" : `[${events.map((event) => messageJson(type, event)).join(",")}]`;
      const flags = `"CompactRevision":${compactRevision},"Canceled":${canceled},"Created":${created}`;
      const top = header === undefined ? "null" : messageJson(ResponseHeader, header);
      return `{"Header":${top},"Events":${list},${flags},"CancelReason":${JSON.stringify(cancelReason)}}`;
    },
    protobuf: () =>
      WatchType.encode(WatchType.create({ ...(header && { header }), events, compactRevision, canceled, created })),
    *simple(style) {
      for (const event of events) {
        yield `${eventName(event)}\n`;
        if (event.prevKv !== undefined) yield* simpleKey(event.prevKv, style);
        if (event.kv !== undefined) yield* simpleKey(event.kv, style);
      }
    },
    *fields(style) {
      yield headerFields(header, style);
      for (const event of events) {
        yield `"Type" : ${eventName(event)}\n`;
        if (event.prevKv !== undefined) yield keyFields(event.prevKv, { ...style, prefix: "Prev" });
        if (event.kv !== undefined) yield keyFields(event.kv, { ...style, prefix: "" });
      }
    },
  };
}

/** Returns the name of an event's type: `PUT` or `DELETE`. */
export function eventName({ type }: mvccpb.Event): string {
  return ["PUT", "DELETE"][type] ?? String(type);
}

/** Returns the bytes as `--hex` prints them: `\x61\x62`. */
export function hexText(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => `\\x${byte.toString(16).padStart(2, "0")}`).join("");
}

/** Yields a key and its value on separate lines: unchanged, decoded, or with every byte escaped as in `\x61`. */
function* simpleKey({ key, value }: KeyValue, { isHex, valuesOnly, decoder }: Style): Generator<Piece> {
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

function keyFields(kv: KeyValue, { isHex, prefix }: Style & { readonly prefix: string }): string {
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
