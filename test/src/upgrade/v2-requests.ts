/** Sends requests to the v2 API as root. Every release accepts them, whether or not authentication is enabled. */
import type { Message } from "../harness/index.ts";

/** The password of the user root in this suite. */
export const rootPassword = "secret";

/** The status, `X-Etcd-Index` and JSON body of a v2 response. */
export interface V2Response {
  readonly status: number;
  readonly index: string | null;
  readonly body: Message;
}

/**
 * Sends a request for a path below `/v2/keys`. Omits `ttl` from the returned body, because it depends on the time.
 * Rejects if no JSON response arrives in time.
 */
export async function requestV2(
  endpoint: string,
  {
    method = "GET",
    path,
    timeoutMs = 10_000,
  }: { readonly method?: string; readonly path: string; readonly timeoutMs?: number },
): Promise<V2Response> {
  const headers = { authorization: `Basic ${btoa(`root:${rootPassword}`)}` };
  const signal = AbortSignal.timeout(timeoutMs);
  const response = await fetch(`http://${endpoint}/v2/keys${path}`, { method, headers, signal });
  const body = JSON.parse(await response.text(), (name, value) => (name === "ttl" ? undefined : value));
  return { status: response.status, index: response.headers.get("x-etcd-index"), body };
}
