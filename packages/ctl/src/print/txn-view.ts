/** Formats etcdctl's output for a transaction. */
import { DeleteRangeResponse, PutResponse, RangeResponse, ResponseHeader, TxnResponse } from "@etcd-ts/proto";
import { deleteView, putView, rangeView } from "./key-views.ts";
import { messageJson } from "./message-json.ts";
import { headerFields, messageForms, type View } from "./view.ts";

/** Shows which branch of a transaction ran, and the responses to its requests. */
export function txnView(response: TxnResponse): View {
  const parts = response.responses.map((one): View | undefined => {
    if (one.responseRange !== undefined) return rangeView(one.responseRange);
    if (one.responsePut !== undefined) return putView(one.responsePut);
    return one.responseDeleteRange === undefined ? undefined : deleteView(one.responseDeleteRange);
  });
  return {
    ...messageForms(TxnResponse, response),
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
    if (responseRange !== undefined) inner = `"response_range":${messageJson(RangeResponse, responseRange)}`;
    else if (responsePut !== undefined) inner = `"response_put":${messageJson(PutResponse, responsePut)}`;
    else if (responseDeleteRange !== undefined) {
      inner = `"response_delete_range":${messageJson(DeleteRangeResponse, responseDeleteRange)}`;
    } else if (responseTxn !== undefined) inner = `"response_txn":${txnJson(responseTxn)}`;
    return `{"Response":{${inner}}}`;
  });
  if (list.length > 0) members.push(`"responses":[${list.join(",")}]`);
  return `{${members.join(",")}}`;
}
