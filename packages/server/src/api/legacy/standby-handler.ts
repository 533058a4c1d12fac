/** The client port of a 0.4 standby machine, which redirects every request to the leader. */
import type { HttpHandler } from "../../ports/index.ts";
import { corsForms, failureBody, withCors } from "../http/index.ts";
import { redirectTo } from "./legacy-responses.ts";

/**
 * Returns a handler that redirects each request to the current `leaderUrl()`, or responds with error code 402 if there
 * is none.
 */
export function createStandbyHandler(options: {
  readonly cors: readonly string[];
  leaderUrl(): string | undefined;
}): HttpHandler {
  const serve: HttpHandler = (request) => {
    const url = options.leaderUrl();
    if (url !== undefined) return redirectTo(url, request);
    const headers = { "Content-Type": "application/json", "X-Etcd-Index": "0" };
    return { status: 400, headers, body: failureBody({ code: 402, cause: "", index: 0 }, "Standby Internal Error") };
  };
  return withCors(serve, { origins: options.cors, form: corsForms["0.4"] });
}
