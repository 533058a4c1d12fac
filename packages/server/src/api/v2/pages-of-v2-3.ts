/** Adapts the operational endpoints of 3.4, such as `/health` and `/metrics`, to the response format of etcd 2.3. */
import type { HttpHandler } from "../../ports/index.ts";

/**
 * Wraps the handler of the operational endpoints of 3.4, so that `/health` and `/metrics` respond in the format of etcd
 * 2.3.
 */
export function asPagesOf23(handler: HttpHandler): HttpHandler {
  return async (request) => {
    const response = await handler(request);
    if (request.path === "/health" && typeof response.body === "string") {
      // 2.3 gave no reason when it was unhealthy.
      return { ...response, body: response.body.replace(/\{"health":"(true|false)"[^}]*\}/, '{"health": "$1"}') };
    }
    if (request.path !== "/metrics" || response.status !== 200) return response;
    return { ...response, headers: { ...response.headers, "Content-Type": "text/plain; version=0.0.4" } };
  };
}
