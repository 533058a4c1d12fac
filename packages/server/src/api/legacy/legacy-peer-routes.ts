/**
 * The endpoints that releases before 2.0 serve on their peer port in addition to Raft traffic: names, versions and, in
 * 0.4, the admin API for the cluster configuration and machines.
 */

import { byName } from "../../lib/by-name.ts";
import { quote } from "../../lib/go-json.ts";
import { parseObject } from "../../lib/parse-json.ts";
import type { HttpAnswer, HttpHandler, HttpRequest, HttpResponse } from "../../ports/index.ts";
import {
  decodePath,
  jsonResponse,
  pageNotFound,
  plainError,
  withCleanPaths,
  withDecodablePaths,
} from "../http/index.ts";
import { type ClusterMember, propose, whenAllowed } from "../v2/index.ts";
import { changedConfig, readClusterConfig, recordClusterConfig } from "./cluster-config.ts";
import { type LegacyParts, legacyTraits } from "./legacy-dialect.ts";
import { leaderOf } from "./legacy-pages.ts";
import { accessError, bareRedirect, textResponse } from "./legacy-responses.ts";
import type { LegacyOptions } from "./legacy-routes.ts";
import { dismiss, machineName, takeIn } from "./machine-changes.ts";

/** The store version that etcd 0.x peers exchanged. They refused a peer that had any other version. */
const storeVersion = "2";

/** Options of the 0.x peer routes: the member, its auth guard, and the release to emulate. */
export interface LegacyPeerOptions extends Pick<LegacyOptions, "member" | "dialect" | "guard" | "protect"> {
  /**
   * Maximum number of machines that take part in consensus, for 0.2 and 0.3. In 0.4, the cluster configuration sets it
   * instead.
   */
  readonly activeSize: number;
}

/** Returns the HTTP handler of a 0.x peer port. */
export function createLegacyPeerHandler({
  member,
  dialect,
  guard,
  activeSize,
  protect,
}: LegacyPeerOptions): HttpHandler {
  const parts: LegacyParts = { member, dialect, guard, traits: legacyTraits[dialect] };
  const serve: HttpHandler = (request) => {
    const path = decodePath(request.path) ?? request.path;
    if (path === "/join") return join(request, { ...parts, activeSize });

    const removed = /^\/remove\/(.+)$/.exec(path)?.[1];
    if (removed !== undefined) {
      // `DELETE /remove/NAME` was how a machine was removed before 0.4 added the admin API.
      if (request.method !== "DELETE") return { status: 405, headers: {}, body: "" };
      const remove = () => removeMachine(request, { ...parts, path, machine: machineNamed(removed, parts) });
      return whenAllowed(guard.mayAdminister(request), { serve: remove, refuse: () => accessError(parts) });
    }

    const page = request.method === "GET" ? showPeerPage(path, parts) : undefined;
    return page ?? (dialect === "0.4" ? guardedAdmin(request, { ...parts, path }) : undefined) ?? pageNotFound();
  };
  return withDecodablePaths(withCleanPaths(protect?.(serve) ?? serve, bareRedirect));
}

function showPeerPage(path: string, { member }: LegacyParts): HttpResponse | undefined {
  const own = member.members().find(({ id }) => id === member.id);
  const check = /^\/version\/(\d+)\/check$/.exec(path);
  if (check !== null) return { status: Number(check[1]) === Number(storeVersion) ? 200 : 403, headers: {}, body: "" };

  switch (path) {
    case "/name":
      return textResponse(own?.name ?? "");
    case "/version":
      return textResponse(storeVersion);
    case "/etcdURL":
      return textResponse(own?.clientUrls[0] ?? "");
    // The log is returned as empty, because its format is not one that clients of the 0.x releases could read.
    case "/log":
      return jsonResponse(200, "[]\n");
    default:
      return undefined;
  }
}

/** Handles a machine's request to join the cluster, or redirects it to the leader. */
function join(request: HttpRequest, call: LegacyParts & { readonly activeSize: number }): HttpAnswer {
  const redirect = redirectToLeadingPeer(request, call);
  if (redirect !== undefined) return redirect;
  const activeSize = call.dialect === "0.4" ? readClusterConfig(call.member).activeSize : call.activeSize;
  return takeIn(request, { ...call, activeSize });
}

interface AdminCall extends LegacyParts {
  readonly path: string;
}

/**
 * Serves the admin API. Writes need the v2 role `root`. GET requests need no credentials, as with the v2 member lists.
 */
function guardedAdmin(request: HttpRequest, call: AdminCall): HttpAnswer | undefined {
  if (request.method === "GET" || !call.path.startsWith("/v2/admin/")) return serveAdmin(request, call);
  const serve = (): HttpAnswer => serveAdmin(request, call) ?? pageNotFound();
  return whenAllowed(call.guard.mayAdminister(request), { serve, refuse: () => accessError(call) });
}

function serveAdmin(request: HttpRequest, call: AdminCall): HttpAnswer | undefined {
  const { method } = request;
  const { path } = call;
  if (path === "/v2/admin/config" && method === "GET") return configResponse(call);
  if (path === "/v2/admin/config" && method === "PUT") return changeConfig(request, call);

  if (path === "/v2/admin/machines" && method === "GET")
    return jsonResponse(
      200,
      `[${machinesOf(call)
        .map((one) => formatMachine(one, call))
        .join(",")}]\n`,
    );

  const name = /^\/v2\/admin\/machines\/([^/]+)$/.exec(path)?.[1];
  if (name === undefined) return undefined;

  const machine = machineNamed(name, call);
  if (method === "GET") return jsonResponse(200, `${machine === undefined ? "null" : formatMachine(machine, call)}\n`);
  return method === "DELETE" ? removeMachine(request, { ...call, machine }) : undefined;
}

function configResponse({ member }: LegacyParts): HttpResponse {
  return jsonResponse(200, `${JSON.stringify(readClusterConfig(member))}\n`);
}

async function changeConfig(request: HttpRequest, call: AdminCall): Promise<HttpResponse> {
  const { member } = call;
  const fields = parseObject(request.body);
  if (fields === undefined) return plainError(500, "invalid character in the configuration: a JSON object is needed");
  const redirect = redirectToLeadingPeer(request, call);
  if (redirect !== undefined) return redirect;
  const { failure } = await propose(recordClusterConfig(changedConfig(readClusterConfig(member), fields)), member);
  return failure === undefined ? configResponse(call) : plainError(500, failure.cause);
}

/** Removes a machine. Removing an unknown one succeeds silently. */
async function removeMachine(
  request: HttpRequest,
  call: AdminCall & { machine: ClusterMember | undefined },
): Promise<HttpResponse> {
  const { member, machine } = call;
  const redirect = redirectToLeadingPeer(request, call);
  if (redirect !== undefined) return redirect;
  const response = machine === undefined ? undefined : await dismiss(member, machine);
  return response ?? textResponse("");
}

function redirectToLeadingPeer(request: HttpRequest, call: LegacyParts): HttpResponse | undefined {
  const leader = leaderOf(call);
  if (leader?.id === call.member.id) return undefined;
  const url = leader?.peerUrls[0];
  if (url === undefined) return plainError(500, "no leader");
  return { status: 307, headers: { Location: `${url.replace(/\/$/, "")}${request.path}` }, body: "" };
}

function formatMachine({ id, name, clientUrls, peerUrls }: ClusterMember, call: AdminCall): string {
  const state = leaderOf(call)?.id === id ? "leader" : "follower";
  const urls = `"clientURL":${quote(clientUrls[0] ?? "")},"peerURL":${quote(peerUrls[0] ?? "")}`;
  return `{"name":${quote(name)},"state":"${state}",${urls}}`;
}

function machineNamed(name: string, call: LegacyParts): ClusterMember | undefined {
  return machinesOf(call).find((one) => one.name === name);
}

/** Returns the machines sorted by name. One that has not started yet appears with the name from its join request. */
function machinesOf({ member }: LegacyParts): ClusterMember[] {
  const machines = member.members().map((one) => ({ ...one, name: machineName(member, one) }));
  return machines.sort(byName);
}
