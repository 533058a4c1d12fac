/**
 * HTTP routes of a client listener for the etcd release it emulates: the operational endpoints and the pre-v3 APIs,
 * behind that release's path and origin checks.
 */
import { grpcCodes } from "@etcd-ts/proto";
import { type DashboardPages, dashboardRedirect, errorResponse, pageHeader } from "../../api/dashboard/index.ts";
import { readsOnly } from "../../api/gateway/index.ts";
import {
  clientRouteRules,
  corsForms,
  decodePath,
  firstRoute,
  goRedirect,
  pageNotFound,
  type RouteRule,
  redirectOf,
  temporaryRedirect,
  withAccessControl,
  withCleanPaths,
  withCors,
  withDecodablePaths,
  withHostWhitelist,
  withoutForeignSites,
} from "../../api/http/index.ts";
import { createLegacyHandler, createModules, type LegacyDialect, type LegacyRoute } from "../../api/legacy/index.ts";
import { createOpsRoutes, type OpsOptions } from "../../api/ops/index.ts";
import {
  asPagesOf23,
  createV2Routes,
  type RequestMeter,
  type V2Auth,
  type V2Member,
  withBusyResponse,
  withoutConditionSlips,
} from "../../api/v2/index.ts";
import type { Dialect, ServerConfig } from "../../config/index.ts";
import type { Clock, HttpHandler, HttpRoute, HttpTls, Logger } from "../../ports/index.ts";
import type { RouteProtection } from "./http-access.ts";

/** Configuration, member APIs and dependencies for the HTTP routes, shared by all client listeners. */
export interface ClientPagesParts {
  readonly config: Pick<
    ServerConfig,
    "enableV2" | "modules" | "cors" | "hostWhitelist" | "dashboardReadOnly" | "isExact"
  >;
  readonly member: V2Member;
  readonly auth: V2Auth;
  /** Access control for every route; see `route-rules.ts`. */
  readonly access: RouteProtection;
  readonly ops: OpsOptions;
  /** The JSON gateway, unless it is disabled. */
  readonly gateway?: HttpRoute | undefined;
  /** Whether the gateway rejects client certificates with a common name, which it cannot use for authentication. */
  readonly refusesCommonNames?: (tls: HttpTls) => boolean;
  readonly clock: Clock;
  readonly log: Logger;
  /** Metrics for v2 key requests, shared by all listeners. */
  readonly meter?: RequestMeter;
  /** The dashboard, unless it is disabled. */
  readonly dashboard?: DashboardPages | undefined;
  /** For a 0.4 listener that v2 clients use too: the routes, without access control, for what 0.4 lacks. */
  readonly v2Routes?: HttpHandler | undefined;
}

/**
 * Returns the HTTP handler of a listener that emulates `dialect`. In every dialect it prevents CSRF and DNS rebinding,
 * and responds with 503 to a request whose password check finds the queue full.
 */
export function createClientPages(dialect: Dialect, parts: ClientPagesParts): HttpHandler {
  const emulated = pagesOf(dialect, parts);
  const routes = parts.config.isExact ? emulated : withoutConditionSlips(emulated);
  const pages = withBusyResponse(withDashboard(routes, { ...parts, dialect }));
  return withBrowserGuards(parts.config.dashboardReadOnly ? withoutChanges(pages) : pages, parts);
}

/** Wraps a handler to prevent CSRF and DNS rebinding. */
export function withBrowserGuards(pages: HttpHandler, { config, member, log }: ClientPagesParts): HttpHandler {
  const { hostWhitelist, cors } = config;
  const onRefusedHost = (host: string) => log.warn("rejecting HTTP request to prevent DNS rebinding attacks", { host });
  const guarded = withHostWhitelist(pages, { hostWhitelist, onRefusedHost });
  return withoutForeignSites(guarded, {
    cors,
    takesAllHosts: hostWhitelist.length > 0,
    isKnownHost: (host) =>
      member
        .members()
        .some(({ clientUrls, peerUrls }) =>
          [...clientUrls, ...peerUrls].some((url) => URL.canParse(url) && new URL(url).hostname === host),
        ),
    onRefused: (site) => log.warn("rejected a browser request to prevent CSRF or DNS rebinding", { site }),
  });
}

/**
 * Mounts the dashboard at `/dashboard/`, and also at `/mod/dashboard/` for 3.7 and when the legacy modules are enabled.
 * If the modules are enabled, a `/mod/dashboard` path that the dashboard does not serve responds as in etcd 0.2 and
 * 0.3.
 */
function withDashboard(
  pages: HttpHandler,
  { dashboard, dialect, config }: ClientPagesParts & { readonly dialect: Dialect },
): HttpHandler {
  if (dashboard === undefined) return pages;
  const hasModules = config.modules || dialect === "0.2" || dialect === "0.3";
  const mounts = ["/dashboard", ...(hasModules || dialect === "3.7" ? ["/mod/dashboard"] : [])];
  return (request) => {
    // Only browsers are redirected, because probes and scripts may rely on etcd's 404.
    if (request.path === "/" && request.method === "GET" && request.headers["accept"]?.includes("text/html"))
      return dashboardRedirect();

    const mount = mounts.find((one) => request.path.startsWith(one));
    if (mount === undefined) return pages(request);
    const rest = request.path.slice(mount.length);
    const isOld = mount !== "/dashboard" && hasModules;
    if (rest === "" && !isOld) return dashboardRedirect();
    return (rest.startsWith("/") ? dashboard(request, rest.slice(1)) : undefined) ?? pages(request);
  };
}

/** Wraps a handler to reject write requests that come from the dashboard. */
function withoutChanges(handler: HttpHandler): HttpHandler {
  return (request) => {
    const { method, headers } = request;
    if (headers[pageHeader] === undefined || method === "GET" || method === "HEAD") return handler(request);
    const path = request.path.replace(/^(\/mod)?\/dashboard\/api(?=\/)/, "");
    const isRead = method === "POST" && readsOnly({ path, query: request.query, body: request.body });
    return isRead
      ? handler(request)
      : errorResponse(403, "the dashboard of this member is read-only", grpcCodes.permissionDenied);
  };
}

function pagesOf(dialect: Dialect, parts: ClientPagesParts): HttpHandler {
  switch (dialect) {
    case "0.2":
    case "0.3":
    case "0.4":
      return pagesBefore2(dialect, parts);
    case "2.3":
      return pagesOf23(parts);
    case "3.4":
    case "3.7":
      return pagesOf3(parts);
    default:
      return dialect satisfies never;
  }
}

/**
 * Returns the handler for a pre-2.0 release. 0.3 always has all modules, and 0.2 its dashboard; the rest need
 * `config.modules`.
 */
function pagesBefore2(dialect: LegacyDialect, parts: ClientPagesParts): HttpHandler {
  const { config, member, auth, access, v2Routes: v2 } = parts;
  const generation = dialect === "0.2" && config.modules ? "0.3" : dialect;
  const hasModules = dialect !== "0.4" || config.modules;
  const others = hasModules ? modulesOf(generation, parts) : [];
  // These releases redirect writes to the leader, except writes to the modules. v2 never does.
  const redirects = ({ path }: RouteRule) =>
    v2 === undefined && member.leaderId() !== member.id && !path.startsWith("/mod/");
  const protect = (routes: HttpHandler) => access.protect(routes, { rules: clientRouteRules, redirects });

  const redirect = config.isExact ? undefined : temporaryRedirect;
  const { guard } = auth;
  const pages = createLegacyHandler({ member, dialect, guard, cors: config.cors, others, v2, protect, redirect });
  return v2 === undefined ? pages : withAccessControlOf3(pages, parts);
}

function pagesOf23(parts: ClientPagesParts): HttpHandler {
  const { config, member, auth, access, meter, ops } = parts;
  const v2 = createV2Routes({ member, dialect: "2.3", auth, meter });
  // Respond to `/v3` with 404, because the JSON gateway did not exist before etcd 3.0.
  const noGateway: HttpRoute = (request) => (request.path === "/v3" ? pageNotFound() : undefined);
  const pages = firstRoute([v2, noGateway, ...moduleRoutes(parts), ...createOpsRoutes(ops)]);
  const inOldWords = asPagesOf23(withCleanPaths(access.protect(pages, { rules: clientRouteRules }), goRedirect));
  return withDecodablePaths(withCors(inOldWords, { origins: config.cors, form: corsForms["2.3"] }));
}

function pagesOf3(parts: ClientPagesParts): HttpHandler {
  const pages = parts.access.protect(routesOf3(parts), { rules: clientRouteRules });
  return withDecodablePaths(
    withAccessControlOf3(withCleanPaths(pages, redirectOf(parts.ops.compat, parts.config)), parts),
  );
}

/** Returns the routes of a 3.x listener, without any access control. */
export function routesOf3(parts: ClientPagesParts): HttpHandler {
  const { config, member, auth, ops, meter, gateway } = parts;
  return firstRoute([
    ...(gateway === undefined ? [] : [gateway]),
    ...(config.enableV2 ? [createV2Routes({ member, dialect: "3.4", auth, meter })] : []),
    ...moduleRoutes(parts),
    ...createOpsRoutes({ ...ops, hasGateway: gateway !== undefined }),
  ]);
}

function withAccessControlOf3(pages: HttpHandler, parts: ClientPagesParts): HttpHandler {
  const { config, refusesCommonNames = () => false } = parts;
  return withAccessControl(pages, { hostWhitelist: [], cors: config.cors, refusesCommonNames });
}

/** Returns the routes of the 0.3 modules for a later release, if modules are enabled. */
function moduleRoutes(parts: ClientPagesParts): HttpRoute[] {
  if (!parts.config.modules) return [];
  const routes = modulesOf("0.3", parts);
  return routes.map((route) => (request) => route(request, decodePath(request.path) ?? request.path));
}

function modulesOf(generation: LegacyDialect, { member, clock, auth, access }: ClientPagesParts): LegacyRoute[] {
  const onLoginRequired = (run: () => void) => access.onLoginRequired(run);
  return createModules({ member, clock, guard: auth.guard, generation, onLoginRequired });
}
