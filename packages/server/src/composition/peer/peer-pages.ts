/**
 * The pages of a peer port: what a release shows there besides the traffic of members. Paths of that traffic are left to the
 * peer protocol, so members of one cluster may show different releases.
 */

import { firstRoute, peerRouteRules, type RouteRule, refuseMethod } from "../../api/http/index.ts";
import { createLegacyPeerHandler } from "../../api/legacy/index.ts";
import { createOpsRoutes, type OpsOptions } from "../../api/ops/index.ts";
import { createPeerMembers, type V2Auth, type V2Member, withBusyAnswer } from "../../api/v2/index.ts";
import { isLegacy, type ServerConfig } from "../../config/index.ts";
import { isSecure } from "../../membership/index.ts";
import { type HttpHandler, type HttpRequest, type HttpRoute, releaseHeader } from "../../ports/index.ts";
import type { Dashboard } from "../client/dashboard.ts";
import type { RouteProtection } from "../client/http-access.ts";

const trafficPaths = /^\/(?:raft\/|leases(?:\/|$)|members\/(?:promote\/|hashkv$)|downgrade\/|v2\/held$)/;

type PeerPagesConfig = Pick<ServerConfig, "compat" | "legacyCluster" | "listenPeerUrls" | "peerTls">;

/** The member as the pages see it, the release that it tells the others, and its dashboard for theirs. */
export interface PeerPagesParts {
  readonly member: V2Member;
  readonly auth: V2Auth;
  readonly access: RouteProtection;
  readonly ops: OpsOptions;
  readonly release: string;
  readonly dashboard: Pick<Dashboard, "answerPeer"> | undefined;
}

/** Returns a handler of pages, which leaves the traffic of members unanswered: `undefined` for that. */
export function createPeerPages(
  config: PeerPagesConfig,
  { member, auth, access, ops, release, dashboard }: PeerPagesParts,
): (request: HttpRequest) => ReturnType<HttpHandler> | undefined {
  const { compat, legacyCluster } = config;
  const routes = { rules: rulesOf(config), redirects: () => member.leaderId() !== member.id };
  const protect = (handler: HttpHandler) => withBusyAnswer(access.protect(handler, routes));
  const opsPages = firstRoute(createOpsRoutes(ops));
  const version: HttpRoute = (request) => (request.path === "/version" ? opsPages(request) : undefined);
  const pages = isLegacy(compat)
    ? createLegacyPeerHandler({ member, dialect: compat, guard: auth.guard, protect, ...legacyCluster })
    : protect(firstRoute([createPeerMembers(member), version]));
  return (request) => {
    const { path, method } = request;
    if (trafficPaths.test(path)) return undefined;
    if (path === "/raft") return refuseMethod(method, ["POST"]);
    // Joining members ask for the list, whatever the release shown.
    if (path === "/members" && method === "GET") return undefined;
    if (path !== "/version") return dashboard?.answerPeer(request) ?? pages(request);
    // The version of a cluster is decided by what its members are, not by the releases they pass for.
    return Promise.resolve(pages(request)).then((answer) => ({
      ...answer,
      headers: { ...answer.headers, [releaseHeader]: release },
    }));
  };
}

/** Where every peer listener requires a certificate, that certificate is the login of a machine that joins. */
function rulesOf({ listenPeerUrls, peerTls }: PeerPagesConfig): readonly RouteRule[] {
  const hasMutualTls = listenPeerUrls.every(isSecure) && (peerTls.clientCertAuth || peerTls.trustedCaFile !== "");
  return hasMutualTls ? [{ path: "/join", read: "public", write: "public" }, ...peerRouteRules] : peerRouteRules;
}
