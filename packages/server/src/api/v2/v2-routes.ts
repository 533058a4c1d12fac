/**
 * The v2 API of 2.3 and 3.4, as one route for everything below `/v2`. Paths are already normalized and decodable
 * (`withCleanPaths`). Unmatched requests fall through to other routes.
 */
import type { HttpRequest, HttpResponse, HttpRoute } from "../../ports/index.ts";
import { decodePath, refuseMethod } from "../http/index.ts";
import { createAuth } from "./auth.ts";
import { createKeys, type KeysDialect } from "./keys.ts";
import { createMembers, type MembersDialect } from "./members.ts";
import type { RequestMeter } from "./request-meter.ts";
import { leaderStats, selfStats, storeStats } from "./stats.ts";
import type { V2Auth } from "./v2-auth.ts";
import type { V2Member } from "./v2-member.ts";

/** A release from 2.0 on whose v2 API can be emulated. */
export type V2Dialect = "2.3" | "3.4";

/** The settings in which the v2 APIs of etcd 2.3 and 3.4 differ, by release. */
export const v2Dialects: Readonly<Record<V2Dialect, KeysDialect & MembersDialect>> = {
  "2.3": {
    knowsNoValue: false,
    marksExpiredDirectories: false,
    watchRules: "2.3",
    errorSource: "etcdserver",
    schemes: "http or https",
    allowsUnixUrls: false,
    removesLastMember: true,
  },
  "3.4": {
    knowsNoValue: true,
    marksExpiredDirectories: true,
    watchRules: "3.4",
    errorSource: "membership",
    schemes: "http, https, unix, or unixs",
    allowsUnixUrls: true,
    removesLastMember: false,
  },
};

/** Options of the v2 routes: the member, its v2 auth store and guard, and the etcd release to emulate. */
export interface V2RoutesOptions {
  readonly member: V2Member;
  readonly dialect: V2Dialect;
  readonly auth: V2Auth;
  readonly meter?: RequestMeter | undefined;
}

/** Returns the route for everything below `/v2`. Unknown paths fall through to other routes. */
export function createV2Routes({ member, dialect: name, auth, meter }: V2RoutesOptions): HttpRoute {
  const dialect = v2Dialects[name];
  const keys = createKeys({ member, dialect, guard: auth.guard, meter });
  const members = createMembers({ member, dialect, guard: auth.guard });
  const users = createAuth({ member, ...auth });
  return (request) => {
    const path = decodePath(request.path);
    if (path === undefined || !path.startsWith("/v2/")) return undefined;
    const key = below("/v2/keys", path);
    if (key !== undefined) return keys(request, key);

    const memberName = below("/v2/members", path);
    if (memberName !== undefined) return members(request, memberName);

    const user = below("/v2/auth", path);
    if (user !== undefined) return users(request, user);
    return servePage(request, { path, member });
  };
}

/** Returns the rest of a path after a prefix of whole path segments; undefined if the path lacks that prefix. */
function below(prefix: string, path: string): string | undefined {
  if (!path.startsWith(prefix)) return undefined;
  return path.length === prefix.length || path[prefix.length] === "/" ? path.slice(prefix.length) : undefined;
}

function servePage(
  request: HttpRequest,
  { path, member }: { path: string; member: V2Member },
): HttpResponse | undefined {
  switch (path) {
    case "/v2/machines":
      return (
        refuseMethod(request.method, ["GET", "HEAD"]) ?? {
          status: 200,
          headers: text,
          body: clientUrls(member).join(", "),
        }
      );
    case "/v2/stats/store":
      return refuseMethod(request.method, ["GET"]) ?? storeStats(member);
    case "/v2/stats/self":
      return refuseMethod(request.method, ["GET"]) ?? selfStats(member);
    case "/v2/stats/leader":
      return refuseMethod(request.method, ["GET"]) ?? leaderStats(member);
    default:
      return undefined;
  }
}

const text = { "Content-Type": "text/plain; charset=utf-8" };

/** Returns the client URLs of all members, sorted as Go sorts them. */
export function clientUrls(member: V2Member): string[] {
  return member
    .members()
    .flatMap((one) => one.clientUrls)
    .sort();
}
