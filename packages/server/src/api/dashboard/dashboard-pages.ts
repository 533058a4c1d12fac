/**
 * Serves everything below the dashboard's URL: the page's files, and its API below `api/`. All URLs are relative, so
 * that the page works below any path and behind any proxy.
 *
 * Invariant: every write requires the dashboard's header. Forms and other websites cannot send it, because this handler
 * rejects the browser's CORS preflight.
 */
import { grpcCodes } from "@etcd-ts/proto";
import type { HttpRequest, HttpResponse, HttpRoute, PageFiles } from "../../ports/index.ts";
import { isGetOrHead, pageNotFound, refuseMethod } from "../http/index.ts";
import type { DashboardApi } from "./dashboard-api.ts";
import { errorResponse } from "./json-responses.ts";

/** The header that the dashboard page sends with every request. Writes without it are rejected, to prevent CSRF. */
export const pageHeader = "x-etcd-dashboard";

/** The dashboard's static files, and the handlers of its API routes. */
export interface DashboardPagesParts {
  readonly files: PageFiles;
  readonly api: DashboardApi;
  /** Map from the path segments `v3` and `v2` to the routes of those APIs. A disabled API has no route. */
  readonly others: Readonly<Record<string, HttpRoute | undefined>>;
}

/**
 * Serves a request for `path`, which is relative to the dashboard's URL. Returns undefined if no file exists at that
 * path.
 */
export type DashboardPages = (request: HttpRequest, path: string) => ReturnType<HttpRoute>;

/** Returns the handler of the dashboard, wherever it is mounted. */
export function createDashboardPages({ files, api, others }: DashboardPagesParts): DashboardPages {
  return (request, path) => {
    if (!path.startsWith("api/")) return serveFile(files, request, path === "" ? "index.html" : path);
    const [, name = ""] = path.split("/", 2);
    const other = Object.hasOwn(others, name) ? others[name] : undefined;
    if (other === undefined || path === `api/${name}`)
      return api.answer(path.slice("api/".length), request) ?? pageNotFound();
    const isRead = isGetOrHead(request);
    if (!isRead && request.headers[pageHeader] === undefined)
      return errorResponse(403, `requests to the dashboard need the header ${pageHeader}`, grpcCodes.permissionDenied);
    return other(moved(request, path.slice("api".length))) ?? pageNotFound();
  };
}

/** Returns a copy of the request with another path. Expensive properties are read from the original on demand. */
function moved(request: HttpRequest, path: string): HttpRequest {
  const { method, query, headers, body } = request;
  return {
    method,
    path,
    query,
    headers,
    body,
    get tls() {
      return request.tls;
    },
    get remoteAddress() {
      return request.remoteAddress;
    },
    get signal() {
      return request.signal;
    },
    get connectionSignal() {
      return request.connectionSignal;
    },
  };
}

/**
 * Returns the redirect from `/` and `/dashboard`. Its location is relative, so it works behind any proxy.
 */
export function dashboardRedirect(): HttpResponse {
  return { status: 302, headers: { Location: "dashboard/", "Cache-Control": "no-cache" }, body: "" };
}

/** The Content Security Policy: only same-origin files may run, and other sites may not frame the page. */
const policy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join("; ");
const guards = {
  "Content-Security-Policy": policy,
  "X-Content-Type-Options": "nosniff",
  "Referrer-Policy": "no-referrer",
  "Cross-Origin-Resource-Policy": "same-origin",
};
/** The supported content encodings, best compression first. */
const encodings = ["br", "gzip"];
/** The folder of files whose names contain a hash of their content. */
const hashedFolder = "assets/";

/**
 * Serves a static file in an encoding that the browser accepts, or 304 if its ETag matches. Returns undefined for an
 * unknown path.
 */
function serveFile(files: PageFiles, request: HttpRequest, path: string): HttpResponse | undefined {
  const file = files.find(path);
  if (file === undefined) return undefined;
  const refusal = refuseMethod(request.method, ["GET", "HEAD"]);
  if (refusal !== undefined) return refusal;
  const accepted = acceptedEncodings(request.headers["accept-encoding"]);
  const encoding = encodings.find((one) => accepted.has(one) && file.forms[one] !== undefined);
  // Each content encoding needs its own ETag.
  const tag = `"${file.tag}${encoding === undefined ? "" : `-${encoding}`}"`;
  const headers = {
    ...guards,
    ETag: tag,
    "Cache-Control": path.startsWith(hashedFolder) ? "public, max-age=31536000, immutable" : "no-cache",
    Vary: "Accept-Encoding",
  };
  const known = (request.headers["if-none-match"] ?? "").split(",").map((one) => one.trim().replace(/^W\//, ""));
  if (known.includes(tag) || known.includes("*")) return { status: 304, headers, body: "" };
  const packed = encoding === undefined ? {} : { "Content-Encoding": encoding };
  const body = file.forms[encoding ?? "identity"]!;
  return { status: 200, headers: { ...headers, ...packed, "Content-Type": file.type }, body };
}

function acceptedEncodings(header = ""): ReadonlySet<string> {
  const offers = header.split(",").map((offer) => offer.split(";").map((part) => part.trim()));
  return new Set(
    offers.flatMap(([name = "", ...rest]) => (rest.some((part) => /^q=0(\.0*)?$/.test(part)) ? [] : name)),
  );
}
