/**
 * The client routes of a release before 2.0. Like the router of those releases, it matches on path and method, and
 * responds with 404 to anything else, unless the port also serves v2.
 */

import type { HttpAnswer, HttpHandler, HttpRequest, HttpResponse } from "../../ports/index.ts";
import {
  type CorsForm,
  corsForms,
  decodePath,
  pageNotFound,
  parseForm,
  pathProblem,
  plainError,
  type RedirectForm,
  withCleanPaths,
  withCors,
  withDecodablePaths,
} from "../http/index.ts";
import type { V2AuthGuard, V2Member } from "../v2/index.ts";
import { whenAllowed } from "../v2/index.ts";
import { guessedType, type LegacyDialect, type LegacyParts, legacyTraits, traitsWithV2 } from "./legacy-dialect.ts";
import { serveKeys } from "./legacy-keys.ts";
import { showLeader, showLeaderStats, showMachines, showSelfStats, showStoreStats } from "./legacy-pages.ts";
import { accessError, bareRedirect, textResponse } from "./legacy-responses.ts";
import { needsV2 } from "./needs-v2.ts";
import { serveV1Keys, serveV1Watch } from "./v1-keys.ts";

/** Options of the 0.x client routes: the member, its auth guard, and the release to emulate. */
export interface LegacyOptions {
  readonly member: V2Member;
  readonly dialect: LegacyDialect;
  readonly guard: V2AuthGuard;
  /** Origins allowed by CORS; empty for none. */
  readonly cors: readonly string[];
  /** Additional routes, which are tried after the built-in ones. */
  readonly others?: readonly LegacyRoute[];
  /** Serves what v2 has and 0.4 lacks. Without it, the emulation is exact. */
  readonly v2?: HttpHandler | undefined;
  /**
   * Wraps all routes in authentication. The wrapper sees only canonical paths, and its responses get the CORS headers.
   */
  readonly protect?: (routes: HttpHandler) => HttpHandler;
  /** The redirect of an unclean path. Default: that of the release. */
  readonly redirect?: RedirectForm | undefined;
}

/** Serves a request whose decoded path it recognizes, and returns undefined for any other request. */
export type LegacyRoute = (request: HttpRequest, path: string) => HttpAnswer | undefined;

/** Returns the HTTP handler for the client port of an emulated 0.x release. */
export function createLegacyHandler({
  member,
  dialect,
  guard,
  cors,
  others = [],
  v2,
  protect,
  redirect = bareRedirect,
}: LegacyOptions): HttpHandler {
  const traits = { ...legacyTraits[dialect], ...(v2 && traitsWithV2) };
  const parts = { member, dialect, guard, traits };
  const migration = dialect === "0.4" ? [createMigration(parts)] : [];

  const routes = [createPages(parts), createKeyRoutes(parts, v2), ...migration, ...others];
  const serve: HttpHandler = (request) => {
    const path = decodePath(request.path) ?? request.path;
    const tooLarge = pathProblem(path);
    if (tooLarge !== undefined) return plainError(400, tooLarge);
    for (const route of routes) {
      const response = route(request, path);
      if (response !== undefined) return response;
    }
    return v2?.(request) ?? pageNotFound();
  };

  const form: CorsForm = corsForms[dialect];
  return withDecodablePaths(withCors(withCleanPaths(protect?.(serve) ?? serve, redirect), { origins: cors, form }));
}

function createKeyRoutes(parts: LegacyParts, v2: HttpHandler | undefined): LegacyRoute {
  const below = (prefix: string, path: string): string | undefined =>
    path.startsWith(`${prefix}/`) && !path.includes("\n") ? path.slice(prefix.length) : undefined;
  return (request, path) => {
    const key = below("/v2/keys", path);
    if (key !== undefined)
      return v2 !== undefined && needsV2(request) ? v2(request) : serveKeys(request, { ...parts, key });

    const v1Key = below("/v1/keys", path);
    if (v1Key !== undefined) return serveV1Keys(request, { ...parts, key: v1Key });
    const watched = below("/v1/watch", path);
    const { method } = request;
    const mayWatch = method === "GET" || method === "POST" || (method === "HEAD" && parts.traits.servesHead);
    return watched !== undefined && mayWatch ? serveV1Watch(request, { ...parts, key: watched }) : undefined;
  };
}

function createPages(parts: LegacyParts): LegacyRoute {
  const { traits } = parts;
  const pages = new Map<string, () => HttpResponse>();
  for (const api of ["/v1", "/v2"]) {
    pages.set(`${api}/leader`, () => showLeader(parts));
    pages.set(`${api}/machines`, () => showMachines(parts));
    if (traits.servesPeers) pages.set(`${api}/peers`, () => showMachines(parts));
    pages.set(`${api}/stats/self`, () => showSelfStats(parts));
    pages.set(`${api}/stats/leader`, () => showLeaderStats(parts));
    pages.set(`${api}/stats/store`, () => showStoreStats(parts));
  }

  return (request, path) => {
    if (path === "/version") return request.method === "GET" ? textResponse(traits.version) : undefined;

    const page = pages.get(path);
    if (page === undefined || !(request.method === "GET" || (request.method === "HEAD" && traits.servesHead)))
      return undefined;
    if (request.method !== "HEAD") return page();

    // For HEAD, drop a content type that Go would have detected from the body, because Go detects none for a body that
    // it does not send.
    const { status, headers } = page();
    const { "Content-Type": type, ...others } = headers;
    return { status, headers: type === "application/json" ? headers : others, body: "" };
  };
}

/** Returns 0.4's route that exports the store for a migration to 2.0. Unlike in 0.4, nothing is written to disk. */
function createMigration(parts: LegacyParts): LegacyRoute {
  return (request, path) => {
    if (path !== "/v2/migration/snapshot" || request.method !== "GET") return undefined;
    const disk = parseForm(request).values.get("disk") ?? "";
    if (disk !== "" && disk !== "false") return plainError(400, `invalid parameter: disk=${disk}`);

    const serve = (): HttpResponse => ({
      status: 200,
      headers: { "Content-Type": guessedType },
      body: parts.member.keysSnapshot(),
    });

    return whenAllowed(parts.guard.mayAdminister(request), { serve, refuse: () => accessError(parts) });
  };
}
