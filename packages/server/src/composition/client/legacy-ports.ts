/**
 * The client and admin ports of etcd 0.4, which a plain `npm start` opens beside the usual ones. They are only another
 * view of the v2 tree: they store nothing of their own, and carry no peer traffic.
 *
 * The default endpoints of v2 clients include the client port, so it also serves what v2 has and 0.4 lacks.
 */
import { ClientListener, type ClientListenerOptions } from "../../adapters/index.ts";
import { decodePath, peerRouteRules, plainError } from "../../api/http/index.ts";
import { createLegacyPeerHandler } from "../../api/legacy/index.ts";
import { type V2Member, withBusyResponse } from "../../api/v2/index.ts";
import { asError } from "../../lib/as-error.ts";
import type { HttpHandler } from "../../ports/index.ts";
import { type ClientPagesParts, createClientPages, routesOf3, withBrowserGuards } from "./client-pages.ts";

const host = "127.0.0.1";
const clientPort = 4001;
const adminPort = 7001;

/** The URLs of the two ports. */
export const legacyUrls = { client: `http://${host}:${clientPort}`, admin: `http://${host}:${adminPort}` } as const;

/** Returns the handlers of the client port and of the admin port, in that order. */
export function createLegacyPages(shared: ClientPagesParts): HttpHandler[] {
  const parts = { ...shared, member: withLegacyUrls(shared.member), config: { ...shared.config, modules: true } };
  const { member, auth, access } = parts;

  // A machine that joined would become a voter, and take the quorum away when it stops.
  const refusal = plainError(403, "no machine can join this member: start it with --compat 0.4");
  const protect = (routes: HttpHandler) => {
    const closed: HttpHandler = (request) => (decodePath(request.path) === "/join" ? refusal : routes(request));
    return withBusyResponse(access.protect(closed, { rules: peerRouteRules }));
  };

  const admin = createLegacyPeerHandler({ member, dialect: "0.4", guard: auth.guard, activeSize: 1, protect });
  // These routes list the member's real URLs, to which v2 clients then move.
  const v2Routes = routesOf3({ ...shared, gateway: undefined });
  return [createClientPages("0.4", { ...parts, v2Routes }), withBrowserGuards(admin, parts)];
}

/**
 * Opens both ports for the servers of `createLegacyPages`' handlers. If either is taken, logs a warning and opens
 * neither, because the two would belong to different servers.
 */
export async function openLegacyPorts(
  servers: readonly ClientListenerOptions["targets"][],
  options: Pick<ClientListenerOptions, "clock" | "log" | "limit">,
): Promise<ClientListener[]> {
  const listeners: ClientListener[] = [];
  try {
    for (const [at, port] of [clientPort, adminPort].entries())
      listeners.push(
        await ClientListener.open({ ...options, tls: undefined, where: { host, port }, targets: servers[at]! }),
      );
  } catch (error) {
    await Promise.all(listeners.map((listener) => listener.close()));
    options.log.warn(`continuing without the API of etcd 0.4, which needs ports ${clientPort} and ${adminPort}`, {
      error: asError(error).message,
    });
    return [];
  }

  options.log.info("serving the API of etcd 0.4", { "client-url": legacyUrls.client, "admin-url": legacyUrls.admin });
  return listeners;
}

/** Lists this member under the two ports, because 0.x clients move to the URLs of the machine list. */
function withLegacyUrls(member: V2Member): V2Member {
  const urls = { clientUrls: [legacyUrls.client], peerUrls: [legacyUrls.admin] };
  return {
    ...member,
    members: () => member.members().map((one) => (one.id === member.id ? { ...one, ...urls } : one)),
  };
}
