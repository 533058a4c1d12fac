/**
 * Adds CORS headers as releases before 3.0 did. The headers are sent only if origins are configured, and each release
 * sends more headers than its predecessor. From 0.3 on, OPTIONS is served for every path and any origin.
 */
import type { HttpHandler } from "../../ports/index.ts";

/** The CORS headers that one etcd release sends. */
export interface CorsForm {
  /** The headers that are sent in addition to `Access-Control-Allow-Origin`. */
  readonly others: Readonly<Record<string, string>>;
  /** Whether OPTIONS is served at all; 0.2 did not support it. */
  readonly servesOptions: boolean;
  /** Whether 404 responses omit the CORS headers, as in 0.2. */
  readonly skipsNotFound: boolean;
}

const methods = { "Access-Control-Allow-Methods": "POST, GET, OPTIONS, PUT, DELETE" };
const headers = (names: string): Record<string, string> => ({ "Access-Control-Allow-Headers": names });

/** The CORS headers and behaviour of each release before 3.0. */
export const corsForms: Readonly<Record<"0.2" | "0.3" | "0.4" | "2.3", CorsForm>> = {
  "0.2": { others: {}, servesOptions: false, skipsNotFound: true },
  "0.3": { others: methods, servesOptions: true, skipsNotFound: false },
  "0.4": { others: { ...methods, ...headers("accept, content-type") }, servesOptions: true, skipsNotFound: false },
  "2.3": {
    others: { ...methods, ...headers("accept, content-type, authorization") },
    servesOptions: true,
    skipsNotFound: false,
  },
};

/**
 * Wraps a handler to add the CORS headers of `form` to its responses. `origins` may contain `*`; if it is empty,
 * nothing is added.
 */
export function withCors(
  handler: HttpHandler,
  { origins, form }: { origins: readonly string[]; form: CorsForm },
): HttpHandler {
  const allowed = new Set(origins);
  return async (request) => {
    const origin = allowed.has("*") ? "*" : request.headers["origin"];
    const isAllowed = origin !== undefined && allowed.has(origin);
    const added: Record<string, string> = isAllowed ? { ...form.others, "Access-Control-Allow-Origin": origin } : {};
    if (request.method === "OPTIONS" && form.servesOptions) return { status: 200, headers: added, body: "" };
    const response = await handler(request);
    if (form.skipsNotFound && response.status === 404) return response;
    return { ...response, headers: { ...added, ...response.headers } };
  };
}
