/** Converts the server's responses to the model's format, so that the two can be compared as text. */
import type { DeleteRangeResponse, mvccpb, PutResponse, RangeResponse, TxnResponse } from "@etcd-ts/proto";
import { kvOf } from "../../load/watch-client.ts";
import type { OperationAnswer, RangeAnswer, TxnReply } from "./evaluate.ts";

const kvs = (all: readonly mvccpb.KeyValue[]) => all.map(kvOf);

/** Converts the server's range response for comparison with the model. */
export function rangeAnswer({ kvs: all, more, count }: RangeResponse): RangeAnswer {
  return { kvs: kvs(all), more, count };
}

/** Converts the server's put response for comparison with the model. */
export function putAnswer({ prevKv }: PutResponse): OperationAnswer {
  return { put: prevKv === undefined ? undefined : kvOf(prevKv) };
}

/** Converts the server's delete response for comparison with the model. */
export function deleteAnswer({ deleted, prevKvs }: DeleteRangeResponse): OperationAnswer {
  return { deleted, prevKvs: kvs(prevKvs) };
}

/** Converts the server's transaction response for comparison with the model. */
export function txnAnswer({ succeeded, responses }: TxnResponse): TxnReply {
  const answers = responses.map(({ responseRange, responsePut, responseDeleteRange, responseTxn }): OperationAnswer => {
    if (responseRange !== undefined) return { range: rangeAnswer(responseRange) };
    if (responsePut !== undefined) return putAnswer(responsePut);
    if (responseDeleteRange !== undefined) return deleteAnswer(responseDeleteRange);
    return txnAnswer(responseTxn!);
  });
  return { succeeded, answers };
}

/**
 * Formats a value as JSON, with bigints and bytes as strings. Equal values with the same field order give equal texts.
 */
export function show(value: unknown): string {
  return JSON.stringify(value, (_name, inner: unknown) => {
    if (typeof inner === "bigint") return `${inner}n`;
    if (inner instanceof Uint8Array) return String.fromCharCode(...inner);
    return inner;
  });
}
