/** Distinguishes read-only gateway requests from those that may change something. */
import {
  AlarmAction,
  AlarmRequest,
  allMethods,
  decodeDocument,
  methodRulesOf,
  services,
  TxnRequest,
} from "@etcd-ts/proto";
import type { HttpRequest } from "../../ports/index.ts";
import { isReadOnly } from "../../state/mvcc/index.ts";
import { messageFromJson } from "./json-reader.ts";
import { jsonValues } from "./json-values.ts";

const { KV, Maintenance } = services;
const readers = allMethods.filter(({ path }) => methodRulesOf(path).isReadOnly);
const readerPaths = new Set(readers.flatMap(({ gatewayPaths }) => gatewayPaths));
const transactions: readonly string[] = KV.Txn.gatewayPaths;
const alarms: readonly string[] = Maintenance.Alarm.gatewayPaths;

/**
 * Returns whether a gateway request is read-only. A malformed Txn or Alarm counts as read-only, because it changes
 * nothing.
 */
export function readsOnly({ path, query, body }: Pick<HttpRequest, "path" | "query" | "body">): boolean {
  const method = path.replace(/^\/v3beta\//, "/v3/");
  if (readerPaths.has(method)) return true;
  if (!transactions.includes(method) && !alarms.includes(method)) return false;

  const form = new URLSearchParams(query).get("encoding") === "utf8" ? "utf8" : "base64";
  try {
    const [value = {}] = jsonValues(decodeDocument(body), 1);
    if (alarms.includes(method)) return messageFromJson(AlarmRequest, value, form).action === AlarmAction.GET;
    return isReadOnly(messageFromJson(TxnRequest, value, form));
  } catch {
    return true;
  }
}
