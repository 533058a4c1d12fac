/**
 * The checks that an HTTP request passes before its handler: the host whitelist (against DNS rebinding, CVE-2018-5702;
 * only without TLS), the refusal of certificate identities on the gateway (CVE-2018-16886), CORS headers, and OPTIONS.
 * The error messages and the order of the checks are the same as in etcd.
 */
import type { HttpHandler, HttpRequest, HttpResponse, HttpTls } from "../../ports/index.ts";
import { isForeign } from "./foreign-sites.ts";
import { plainError } from "./responses.ts";

/** Options of the host whitelist check: the value of `--host-whitelist`, and a callback for rejected hosts. */
export interface HostWhitelistOptions {
  /**
   * The allowed values of the Host header, without a port. An empty list, or one that contains `*`, allows every host.
   */
  readonly hostWhitelist: readonly string[];
  readonly onRefusedHost?: (host: string) => void;
}

/**
 * Options of the access checks: the values of `--host-whitelist` and `--cors`, and which client certificates the
 * gateway must reject.
 */
export interface AccessControlOptions extends HostWhitelistOptions {
  /**
   * The allowed origins. `*` allows all, and an empty list allows only pages from localhost or from the requested host.
   */
  readonly cors: readonly string[];
  /**
   * Returns whether the gateway must reject a client certificate because it has a common name. The client may expect to
   * be authenticated by that name, which the gateway does not do.
   */
  readonly refusesCommonNames: (tls: HttpTls) => boolean;
}

/**
 * Wraps a handler in the host whitelist check only. This is for the dialects of releases that had no other checks, but
 * are just as vulnerable to DNS rebinding.
 */
export function withHostWhitelist(handler: HttpHandler, options: HostWhitelistOptions): HttpHandler {
  if (allowAll(options.hostWhitelist)) return handler;
  const hosts = new Set(options.hostWhitelist);
  return (request) => refuseHost(request, { hosts, ...options }) ?? handler(request);
}

/** Wraps a handler in all checks, and adds the CORS headers for the request's origin to its responses. */
export function withAccessControl(handler: HttpHandler, options: AccessControlOptions): HttpHandler {
  const hosts = allowAll(options.hostWhitelist) ? undefined : new Set(options.hostWhitelist);
  const everywhere = allowAll(options.cors) ? corsHeaders("*") : undefined;
  const isOpen = options.cors.includes("*");
  const byOrigin = new Map(options.cors.map((origin) => [origin, corsHeaders(origin)]));
  const whitelist = { ...options, hosts };
  return (request) => {
    const refusal = refuseHost(request, whitelist) ?? refuseCommonName(request, options);
    if (refusal !== undefined) return refusal;
    const { origin } = request.headers;
    const isForeignRequest = !isOpen && isForeign(request);
    const common = isForeignRequest || everywhere === undefined ? byOrigin.get(origin ?? "") : everywhere;
    if (request.method === "OPTIONS") return addHeaders({ status: 200, headers: {}, body: "" }, common);
    const response = handler(request);
    return response instanceof Promise ? response.then((one) => addHeaders(one, common)) : addHeaders(response, common);
  };
}

function allowAll(list: readonly string[]): boolean {
  return list.length === 0 || list.includes("*");
}

function refuseHost(
  request: HttpRequest,
  { hosts, onRefusedHost }: { hosts: ReadonlySet<string> | undefined; onRefusedHost?: (host: string) => void },
): HttpResponse | undefined {
  if (hosts === undefined || request.tls !== undefined) return undefined;
  // Strip the port. As in Go, a value that is not `host:port` is used unchanged.
  const named = request.headers["host"] ?? "";
  const parts = /^(?:\[([^[\]]*)\]|([^:[\]]*)):[^:[\]]*$/.exec(named);
  const host = parts?.[1] ?? parts?.[2] ?? named;
  if (hosts.has(host)) return undefined;
  onRefusedHost?.(host);
  const text = `
etcd received your request, but the Host header was unrecognized.

To fix this, choose one of the following options:
- Enable TLS, then any HTTPS request will be allowed.
- Add the hostname you want to use to the whitelist in settings.
  - e.g. etcd --host-whitelist ${JSON.stringify(host)}

This requirement has been added to help prevent "DNS Rebinding" attacks (CVE-2018-5702).
`;
  return plainError(421, text);
}

function refuseCommonName(request: HttpRequest, options: AccessControlOptions): HttpResponse | undefined {
  if (request.tls === undefined || !/^\/v3(beta)?\//.test(request.path)) return undefined;
  if (request.tls.clientCommonName === "" || !options.refusesCommonNames(request.tls)) return undefined;
  return plainError(
    400,
    "CommonName of client sending a request against gateway will be ignored and not used as expected",
  );
}

type Headers = NonNullable<HttpResponse["commonHeaders"]>;

function corsHeaders(origin: string): Headers {
  return {
    "Access-Control-Allow-Headers": "accept, content-type, authorization",
    "Access-Control-Allow-Methods": "POST, GET, OPTIONS, PUT, DELETE",
    "Access-Control-Allow-Origin": origin,
  };
}

/**
 * Returns the response with the CORS headers in `commonHeaders`. Merging them into `headers` would double the cost of
 * writing the response head.
 */
function addHeaders(response: HttpResponse, commonHeaders: Headers | undefined): HttpResponse {
  const { status, headers, body, isAscii = false } = response;
  return { status, headers, commonHeaders, body, isAscii };
}
