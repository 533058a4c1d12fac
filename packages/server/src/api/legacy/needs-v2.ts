/**
 * Decides which requests to `/v2/keys` etcd 0.4 would misread or refuse, although they are valid in v2. On a port that
 * serves both, v2 responds to these. Every other request has the same effect in both, except for the name of a key that
 * `POST` creates for a client other than the v2 libraries.
 */
import { readGoBoolean } from "@etcd-ts/proto";
import type { HttpRequest } from "../../ports/index.ts";
import { parseForm } from "../http/index.ts";

/** The parameters that 0.4 ignores. Without `refresh`, a refresh would erase the value. */
const laterParameters = ["refresh", "noValueOnSuccess"];
const booleanParameters = ["recursive", "sorted", "wait", "dir", "quorum", "stream", "prevExist"];
/** The user agents of Go's v2 client and python-etcd. Both default to port 4001, and postdate 0.4. */
const v2Library = /^(Go-http-client|python-urllib3)\//;

/** Returns whether a request to `/v2/keys` uses something that v2 has and 0.4 lacks. */
export function needsV2(request: HttpRequest): boolean {
  const { values } = parseForm(request);
  const textOf = (name: string) => values.get(name) ?? "";
  const isTrue = (name: string) => textOf(name).toLowerCase() === "true";

  if (laterParameters.some((name) => values.has(name))) return true;

  // 0.4 does not know the booleans 1, t, 0 and f, so that `prevExist=0` would overwrite the key.
  if (booleanParameters.map(textOf).some((text) => text.length === 1 && readGoBoolean(text) !== undefined)) return true;

  // The in-order keys of 0.4 do not sort as text, so python-etcd's lock would get two holders.
  if (request.method === "POST") return v2Library.test(request.headers["user-agent"] ?? "");

  // 0.4 sends no headers for HEAD. But a watch keeps its way of responding only at the event.
  if (request.method === "HEAD") return !isTrue("wait");

  // 0.4 refuses an update without a value or TTL, which in v2 empties a key or makes a directory permanent.
  const compares = values.has("prevValue") || values.has("prevIndex");
  return request.method === "PUT" && isTrue("prevExist") && !compares && textOf("value") + textOf("ttl") === "";
}
