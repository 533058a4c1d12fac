/**
 * Rejects requests that another website makes a visitor's browser send:
 *
 * - Cross-site request forgery (CSRF): a cross-origin POST needs no CORS preflight, although the site cannot read the
 *   response.
 * - Cross-site WebSocket hijacking: browsers do not apply CORS to a WebSocket, so the site could also read.
 * - DNS rebinding: a site points its own hostname at this machine, so that the browser treats both as one origin.
 */
import type { HttpHandler, HttpRequest } from "../../ports/index.ts";
import { plainError } from "./responses.ts";

/** Options of the cross-site request check: the value of `--cors`, and the host names by which the cluster is known. */
export interface ForeignSitesOptions {
  /** Origins that have full access; `*` allows all. */
  readonly cors: readonly string[];
  /**
   * Whether the DNS rebinding check accepts any host name, because `--host-whitelist` is set and does its own check.
   */
  readonly takesAllHosts: boolean;
  /** Returns whether `host` is a name by which clients reach a member of this cluster. */
  isKnownHost(host: string): boolean;
  /** Called for each refusal, with the site that was refused. */
  onRefused(site: string): void;
}

/**
 * Wraps a handler so that it rejects browser requests with a foreign `Origin` (CSRF) or a foreign `Host` (DNS
 * rebinding).
 */
export function withoutForeignSites(handler: HttpHandler, options: ForeignSitesOptions): HttpHandler {
  const { cors, takesAllHosts, onRefused } = options;
  const isOpen = cors.includes("*");
  return (request) => {
    const { headers } = request;
    const { origin } = headers;
    if (!isOpen && origin !== undefined && !cors.includes(origin) && needsListedOrigin(request, cors)) {
      onRefused(origin);
      return plainError(
        403,
        `cross-origin request from ${origin} rejected to prevent CSRF; start etcd with --cors ${origin} to allow it`,
      );
    }

    if (takesAllHosts || !isRebound(request, options) || cors.includes(origin ?? "")) return handler(request);

    const host = headers["host"] ?? "";
    onRefused(host);
    const advice = "use TLS or an advertised hostname, or start etcd with --host-whitelist";
    return plainError(421, `unrecognized Host header ${host} rejected to prevent DNS rebinding; ${advice}`);
  };
}

/** Returns whether a browser's request is allowed only if `--cors` lists its origin. */
function needsListedOrigin(request: HttpRequest, cors: readonly string[]): boolean {
  if (request.webSocket === undefined) return request.method === "POST" && isForeign(request);
  if (cors.length === 0) return isForeign(request);

  // If `--cors` lists origins, no unlisted origin may read a response, not even a page on this machine.
  const { origin = "", host } = request.headers;
  return !URL.canParse(origin) || new URL(origin).host !== host;
}

/**
 * Returns whether a web page of another site sent this request. Pages served from localhost, or from another port of
 * the same host, do not count as another site.
 */
export function isForeign({ headers }: HttpRequest): boolean {
  const { origin } = headers;
  if (origin === undefined || headers["sec-fetch-site"] === "same-origin") return false;
  const site = URL.canParse(origin) ? new URL(origin).hostname : "";
  return site === "" || !(isLocalName(site) || site === hostIn(headers["host"]));
}

/**
 * Detects DNS rebinding: a plaintext request from a browser on this machine, with a host name that anyone could own.
 */
function isRebound(request: HttpRequest, { isKnownHost }: ForeignSitesOptions): boolean {
  if (request.tls !== undefined || !isInsecureBrowser(request)) return false;
  const host = hostIn(request.headers["host"]);
  const isPublic = host.includes(".") && !isAddress(host) && !unownedName.test(host);
  return isPublic && isLoopback(request.remoteAddress) && !isKnownHost(host);
}

/**
 * Returns whether a browser sent the request to an origin that it does not trust: neither HTTPS nor localhost.
 *
 * Only the presence of headers counts, because a page can choose the value of `Accept-Language` and, in some browsers,
 * of `User-Agent`. It can neither remove `Accept-Language` nor add `Sec-Fetch-*`, which browsers send only to trusted
 * origins. Node's `fetch` sends `Sec-Fetch-Mode` everywhere. So does Chromium in a CORS preflight, but with `Origin`.
 */
function isInsecureBrowser({ headers }: HttpRequest): boolean {
  if (headers["sec-fetch-site"] !== undefined) return false;
  if (headers["origin"] !== undefined) return true;
  return headers["accept-language"] !== undefined && headers["sec-fetch-mode"] === undefined;
}

/** Host names that cannot be publicly registered. */
const unownedName = /\.(localhost|local|internal|home\.arpa|test|invalid|lan|home|corp)$/;

function isLocalName(host: string): boolean {
  return host === "localhost" || host.endsWith(".localhost") || /^127\.[\d.]+$/.test(host) || host === "[::1]";
}

function isAddress(host: string): boolean {
  return host.startsWith("[") || /^[\d.]+$/.test(host);
}

function isLoopback(address: string): boolean {
  return /^(127\.|\[::1\]:)/.test(address);
}

/** Returns the name in a `Host` header, in lower case and without the port. */
function hostIn(header = ""): string {
  const url = `http://${header}`;
  return URL.canParse(url) ? new URL(url).hostname : header.toLowerCase();
}
