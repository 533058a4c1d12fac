/** Refuses a write to a v2 key whose condition or TTL etcd would ignore. */
import type { HttpHandler, HttpRequest } from "../../ports/index.ts";
import { failureResponse, parseForm } from "../http/index.ts";

const guards = ["prevValue", "prevIndex", "prevExist", "ttl"];
const keysPath = /^\/+v2\/+keys/;

/** Wraps the routes of any release that serves `/v2/keys`. */
export function withoutConditionSlips(routes: HttpHandler): HttpHandler {
  return (request) => {
    const isWrite = request.method !== "GET" && keysPath.test(request.path);
    const cause = isWrite ? findSlip(request) : undefined;
    return cause === undefined ? routes(request) : failureResponse({ code: 209, cause, index: 0 }, {});
  };
}

function findSlip(request: HttpRequest): string | undefined {
  // Most writes have nothing but a value, and are not worth parsing twice.
  if (request.query === "" && !request.body.includes(0x26) && request.body[0] === 0x76) return undefined;

  const { values } = parseForm(request);
  const sent = request.method === "DELETE" ? parseForm({ ...request, method: "PUT" }).values : values;
  for (const [name, value] of sent) {
    const stem = name.toLowerCase().replace(/[_-]|s$/g, "");
    const meant = guards.find((guard) => guard.toLowerCase() === stem);
    if (meant === undefined || value === "" || values.has(meant)) continue;

    if (request.method !== "DELETE") return `"${name}" would be ignored: write "${meant}"`;
    if (meant === "prevValue" || meant === "prevIndex")
      return `"${name}" would be ignored: write ?${meant}= in the URL`;
  }
  return undefined;
}
