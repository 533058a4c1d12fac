/**
 * Describes v3 calls for the audit log. Text and bytes are copied only from the fields that this file lists, so a newly
 * added field cannot leak into the log.
 */
import {
  allMethods,
  DecodeError,
  DeleteRangeRequest,
  DeleteRangeResponse,
  errorCodeOfText,
  grpcCodes,
  type MethodInfo,
  PutRequest,
  RangeRequest,
  type RequestOp,
  type ResponseHeader,
  raw,
  services,
  TxnRequest,
  TxnResponse,
} from "@etcd-ts/proto";
import type { ClientRequest, RequestResult } from "../../member/index.ts";
import type { AuditEvent, AuditKey } from "./audit-event.ts";
import { keyText } from "./key-text.ts";

const keysMax = 1_024;
const textLengthMax = 1_024;
const listLengthMax = 64;
const publicFields: ReadonlySet<string> = new Set(
  "name user role key rangeEnd prefix pattern peerUrls version".split(" "),
);
/** Authentication errors that cannot be recognized by their gRPC code. */
const denials: ReadonlySet<string | undefined> = new Set([
  "authFailed",
  "userEmpty",
  "authOldRevision",
  "noPasswordUser",
]);
const methods = new Map(
  allMethods.map((method) => [method.path, method as MethodInfo<object, { header?: ResponseHeader; id?: bigint }>]),
);
const unlimited = { messagesMax: Number.POSITIVE_INFINITY };
const { KV } = services;

/** Returns whether a call failed because its client is not authenticated or lacks a permission. */
export function isDeniedCall({ code, message }: Pick<RequestResult, "code" | "message">): boolean {
  if (code === grpcCodes.ok) return false;
  return (
    code === grpcCodes.permissionDenied || code === grpcCodes.unauthenticated || denials.has(errorCodeOfText(message))
  );
}

/** Returns the audit event of a v3 call. If the request cannot be decoded, the event holds only the result. */
export function describeCall({ method, message }: ClientRequest, result: RequestResult): AuditEvent {
  const event: AuditEvent =
    result.code === grpcCodes.ok
      ? { result: "ok" }
      : { result: isDeniedCall(result) ? "denied" : "error", error: result.message };
  try {
    if (message !== undefined) addDetails(event, { method, message, response: result.response });
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
  }
  return event;
}

/** Returns the element of `AuditEvent.keys` for a key or a range. */
export function auditKeyOf(
  op: AuditKey["op"],
  { key, rangeEnd }: { key: Uint8Array; rangeEnd?: Uint8Array },
): AuditKey {
  if (rangeEnd === undefined || rangeEnd.length === 0) return { op, key: keyText(key) };
  return { op, key: keyText(key), rangeEnd: keyText(rangeEnd) };
}

interface EncodedCall {
  readonly method: string;
  readonly message: Uint8Array;
  readonly response: Uint8Array | undefined;
}

function addDetails(event: AuditEvent, call: EncodedCall): void {
  const { method, message, response } = call;
  if (method === KV.Put.path) {
    event.keys = [auditKeyOf("put", PutRequest.decode(message))];
    if (response === undefined) return;
    event.revision = raw.PutResponseRaw.decode(response).header?.revision;
    event.changed = true;
  } else if (method === KV.DeleteRange.path) {
    event.keys = [auditKeyOf("delete", DeleteRangeRequest.decode(message))];
    if (response === undefined) return;
    const { header, deleted } = DeleteRangeResponse.decode(response, unlimited);
    event.revision = header?.revision;
    event.changed = deleted > 0;
  } else if (method === KV.Txn.path) {
    const outcome = response && TxnResponse.decode(response, unlimited);
    if (outcome !== undefined) Object.assign(event, { revision: outcome.header?.revision, changed: false });
    addTxn(event, TxnRequest.decode(message), outcome);
  } else if (method === KV.Range.path || method === KV.RangeStream.path) {
    event.keys = [auditKeyOf("get", RangeRequest.decode(message))];
  } else addArguments(event, call);
}

/** Adds the keys of the branch that ran, or of both branches if the outcome is unknown. */
function addTxn(event: AuditEvent, { success, failure }: TxnRequest, outcome: TxnResponse | undefined): void {
  const operations = outcome === undefined ? [...success, ...failure] : outcome.succeeded ? success : failure;
  event.keys ??= [];
  for (const [at, operation] of operations.entries()) {
    const response = outcome?.responses[at];
    if (response?.responsePut !== undefined || (response?.responseDeleteRange?.deleted ?? 0) > 0) event.changed = true;
    if (operation.requestTxn !== undefined) addTxn(event, operation.requestTxn, response?.responseTxn);
    else if (event.keys.length < keysMax) event.keys.push(...keysOf(operation));
    else event.moreKeys = (event.moreKeys ?? 0) + 1;
  }
}

function keysOf({ requestPut, requestDeleteRange, requestRange }: RequestOp): AuditKey[] {
  if (requestPut !== undefined) return [auditKeyOf("put", requestPut)];
  if (requestDeleteRange !== undefined) return [auditKeyOf("delete", requestDeleteRange)];
  return requestRange === undefined ? [] : [auditKeyOf("get", requestRange)];
}

function addArguments(event: AuditEvent, { method, message, response }: EncodedCall): void {
  const codecs = methods.get(method);
  if (codecs === undefined) return;
  const outcome = response && codecs.response.decode(response, unlimited);
  // The server chooses the ID of a new lease.
  const chosen = outcome?.id === undefined ? {} : { id: outcome.id };
  event.args = publicPartOf({ ...codecs.request.decode(message), ...chosen });
  event.revision = outcome?.header?.revision || undefined;
}

/**
 * Returns a copy of a message with only its numbers, booleans and `publicFields`. IDs become hexadecimal, as in
 * etcdctl.
 */
function publicPartOf(message: object): Record<string, unknown> {
  const copy = (name: string, value: unknown): unknown => {
    if (typeof value === "number" || typeof value === "boolean") return value;
    if (typeof value === "bigint") return value.toString(16);
    if (typeof value === "string") return publicFields.has(name) ? value.slice(0, textLengthMax) : undefined;
    if (value instanceof Uint8Array) return publicFields.has(name) ? keyText(value) : undefined;
    if (Array.isArray(value)) return value.slice(0, listLengthMax).map((item) => copy(name, item));
    return typeof value === "object" && value !== null ? publicPartOf(value) : undefined;
  };
  return Object.fromEntries(Object.entries(message).map(([name, value]) => [name, copy(name, value)]));
}
