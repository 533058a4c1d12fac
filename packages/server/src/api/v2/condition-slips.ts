/** Refuses a write to a v2 key whose value, condition or TTL etcd would ignore. */
import { decodeDocument, readGoBoolean } from "@etcd-ts/proto";
import { isNearMiss } from "@etcd-ts/wire";
import type { HttpHandler, HttpRequest } from "../../ports/index.ts";
import { failureResponse, formType, parseForm, parseMediaType } from "../http/index.ts";

const conditions = ["prevValue", "prevIndex", "prevExist"];
/** The parameters that each method must not lose. */
const watched = new Map([
  ["PUT", [...conditions, "value", "ttl", "refresh"]],
  ["POST", [...conditions, "value", "ttl"]],
  ["DELETE", conditions],
]);
const keysPath = /^\/+v2\/+keys/;

/** Wraps the routes of any release that serves `/v2/keys`. */
export function withoutConditionSlips(routes: HttpHandler): HttpHandler {
  return (request) => {
    const names = watched.get(request.method);
    const cause = names !== undefined && keysPath.test(request.path) ? findSlip(request, names) : undefined;
    return cause === undefined ? routes(request) : failureResponse({ code: 209, cause, index: 0 }, {});
  };
}

function findSlip(request: HttpRequest, names: readonly string[]): string | undefined {
  const { method, query, body, headers } = request;
  // Most writes have nothing but a value, and are not worth parsing twice.
  const isPlain = query === "" && headers["content-type"] === formType && !body.includes(0x26);
  if (isPlain && decodeDocument(body.subarray(0, 6)) === "value=") return undefined;

  const { values } = parseForm(request);
  if (losesBody(request, values))
    return `the body would be ignored: send ${method === "DELETE" ? "conditions in the URL" : `it as ${formType}`}`;

  const sent = method === "DELETE" ? parseForm({ ...request, method: "PUT" }).values : values;
  for (const [name, value] of sent) {
    const meant = names.find((one) => isNearMiss(name, one));
    if (meant === undefined || changesNothing(method, meant, value)) continue;

    const isSupported = method === "PUT" || (method === "POST" ? !conditions.includes(meant) : meant !== "prevExist");
    if (!isSupported) return `"${name}" would be ignored: a ${method} has no such condition`;
    if (!values.has(meant))
      return `"${name}" would be ignored: write ${method === "DELETE" ? `?${meant}= in the URL` : `"${meant}"`}`;
  }
  return undefined;
}

/** Returns whether the body is no form, although it has a parameter or may be meant as the value. */
function losesBody({ method, headers, body }: HttpRequest, values: ReadonlyMap<string, string>): boolean {
  // `curl -d` declares JSON as a form.
  if (parseMediaType(headers["content-type"] ?? "").type === formType && body[0] !== 0x7b) return false;

  const text = decodeDocument(body).trim();
  if (method === "DELETE") return /prev_?(value|index|exist)/i.test(text) && !conditions.some((one) => values.has(one));
  if (/^(|null|\{\})$/.test(text)) return false;

  const lacks = (name: string) => !values.has(name);
  return (
    ["value", "dir", "refresh"].every(lacks) || [...conditions, "ttl"].some((one) => lacks(one) && text.includes(one))
  );
}

/** Returns whether a method does what a parameter asks for even if it ignores the parameter. */
function changesNothing(method: string, name: string, value: string): boolean {
  if (value === "" || (name === "prevIndex" && value === "0")) return true;
  if (name === "refresh") return readGoBoolean(value) === false;
  return name === "prevExist" && method !== "PUT" && readGoBoolean(value) === (method === "DELETE");
}
