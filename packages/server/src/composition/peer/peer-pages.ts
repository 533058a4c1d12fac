/**
 * HTTP routes that an emulated release serves on the peer port, apart from peer traffic. Peer traffic always goes to
 * the peer protocol, so members of one cluster can emulate different releases.
 */

import { firstRoute, peerRouteRules, type RouteRule, refuseMethod } from "../../api/http/index.ts";
import { createLegacyPeerHandler } from "../../api/legacy/index.ts";
import { createOpsRoutes, type OpsOptions } from "../../api/ops/index.ts";
import { createPeerMembers, type V2Auth, type V2Member, withBusyResponse } from "../../api/v2/index.ts";
import { isLegacy, type ServerConfig } from "../../config/index.ts";
import { type HttpHandler, type HttpRequest, type HttpRoute, releaseHeader } from "../../ports/index.ts";
import type { Dashboard } from "../client/dashboard.ts";
import type { RouteProtection } from "../client/http-access.ts";

const trafficPaths =
  /^\/(?:raft\/|cluster\/leave$|leases(?:\/|$)|members\/(?:promote\/|hashkv$)|downgrade\/|v2\/held$)/;

type PeerPagesConfig = Pick<ServerConfig, "compat" | "legacyCluster" | "peerAuth">;

/** Dependencies of the peer routes: the member, the release it reports to peers, and its dashboard. */
export interface PeerPagesParts {
  readonly member: V2Member;
  readonly auth: V2Auth;
  readonly access: RouteProtection;
  readonly ops: OpsOptions;
  readonly release: string;
  readonly dashboard: Pick<Dashboard, "servePeer"> | undefined;
}

/** Returns the handler of the peer port's HTTP routes. It returns `undefined` for peer protocol traffic. */
export function createPeerPages(
  config: PeerPagesConfig,
  { member, auth, access, ops, release, dashboard }: PeerPagesParts,
): (request: HttpRequest) => ReturnType<HttpHandler> | undefined {
  const { compat, legacyCluster } = config;
  const routes = { rules: rulesOf(config), redirects: () => member.leaderId() !== member.id };
  const protect = (handler: HttpHandler) => withBusyResponse(access.protect(handler, routes));
  const opsPages = firstRoute(createOpsRoutes(ops));
  const version: HttpRoute = (request) => (request.path === "/version" ? opsPages(request) : undefined);
  const pages = isLegacy(compat)
    ? createLegacyPeerHandler({ member, dialect: compat, guard: auth.guard, protect, ...legacyCluster })
    : protect(firstRoute([createPeerMembers(member), version]));
  return (request) => {
    const { path, method } = request;
    if (trafficPaths.test(path)) return undefined;
    if (path === "/raft") return refuseMethod(method, ["POST"]);
    // Leave the member list to the peer protocol, because joining members request it whichever release is emulated.
    if (path === "/members" && method === "GET") return undefined;
    if (path !== "/version") return dashboard?.servePeer(request) ?? pages(request);
    // Add the real release in a header, because the cluster version depends on the members' real releases, not on those
    // they emulate.
    return Promise.resolve(pages(request)).then((response) => ({
      ...response,
      headers: { ...response.headers, [releaseHeader]: release },
    }));
  };
}

/** Returns the route rules. If every peer listener requires mTLS, the client certificate authenticates `/join`. */
function rulesOf({ peerAuth: { hasMutualTls } }: PeerPagesConfig): readonly RouteRule[] {
  return hasMutualTls ? [{ path: "/join", read: "public", write: "public" }, ...peerRouteRules] : peerRouteRules;
}
