/** `/v2/auth`: users, roles, and enabling authentication. Once it is enabled, nearly everything here requires root. */
import { decodeDocument } from "@etcd-ts/proto";
import type { HttpAnswer, HttpRequest, HttpResponse } from "../../ports/index.ts";
import { failureResponse, jsonResponse, messageResponse, refuseMethod } from "../http/index.ts";
import { isAuthProblem } from "./auth-changes.ts";
import type { V2AuthGuard } from "./auth-guard.ts";
import {
  allowsNothing,
  formatRole,
  formatUser,
  formatUserWithRoles,
  parseRole,
  parseUser,
  type V2Role,
} from "./auth-records.ts";
import type { AuthOutcome, V2AuthStore } from "./auth-store.ts";
import type { V2Member } from "./v2-member.ts";

/** The member, its users, and the guard that decides who may change them. */
export interface V2AuthParts {
  readonly member: V2Member;
  readonly store: V2AuthStore;
  readonly guard: V2AuthGuard;
}

interface Call extends V2AuthParts {
  readonly request: HttpRequest;
  readonly headers: Readonly<Record<string, string>>;
}

/**
 * Returns the handler of the v2 auth API. Its `rest` parameter is the decoded path after `/v2/auth`. The handler
 * returns undefined for an unknown path.
 */
export function createAuth(parts: V2AuthParts): (request: HttpRequest, rest: string) => HttpAnswer | undefined {
  return (request, rest) => {
    const call = { ...parts, request, headers: { "X-Etcd-Cluster-Id": parts.member.clusterId.toString(16) } };
    if (rest === "/enable") return serveSwitch(call);
    const kind = /^\/(users|roles)(?:\/|$)/.exec(rest)?.[1];
    if (kind === undefined) return undefined;

    const names = rest
      .split("/")
      .slice(2)
      .filter((name) => name !== "");
    if (names.length > 1) return messageResponse(400, "Invalid path");

    const name = names[0];
    if (name === undefined) return kind === "users" ? listUsers(call) : listRoles(call);
    return kind === "users" ? serveUser(call, name) : serveRole(call, name);
  };
}

/** Checks the HTTP method and that the caller has the v2 role `root`, and then serves the request. */
async function asRoot(
  call: Call,
  { methods, serve }: { methods: readonly string[]; serve: () => HttpAnswer },
): Promise<HttpResponse> {
  const refusal = refuseMethod(call.request.method, methods);
  if (refusal !== undefined) return refusal;
  if (!(await call.guard.mayAdminister(call.request))) return messageResponse(401, "Insufficient credentials");
  return serve();
}

const oneMethods = ["GET", "PUT", "DELETE"];

async function serveSwitch(call: Call): Promise<HttpResponse> {
  const { request, store, headers } = call;
  if (request.method === "GET") return jsonResponse(200, `{"enabled":${store.isEnabled}}\n`, headers);
  const serve = async (): Promise<HttpResponse> => {
    const outcome = request.method === "PUT" ? await store.enable() : await store.disable();
    return settle(outcome, call, () => jsonResponse(200, "", headers));
  };
  return asRoot(call, { methods: oneMethods, serve });
}

function listUsers(call: Call): Promise<HttpResponse> {
  const { store, headers } = call;
  const serve = (): HttpResponse => {
    const users = store.userNames().map((name) => {
      const roles = (store.user(name)?.roles ?? []).map((role) => store.role(role));
      return formatUserWithRoles(
        name,
        roles.filter((role) => role !== undefined),
      );
    });
    return jsonResponse(200, `{"users":${users.length === 0 ? "null" : `[${users.join(",")}]`}}\n`, headers);
  };
  return asRoot(call, { methods: ["GET"], serve });
}

function listRoles(call: Call): Promise<HttpResponse> {
  const { store, headers } = call;
  const serve = (): HttpResponse => {
    const roles = store.roleNames().map((name) => store.role(name));
    const present = roles.filter((role) => role !== undefined).map(formatRole);
    return jsonResponse(200, `{"roles":[${present.join(",")}]}\n`, headers);
  };
  return asRoot(call, { methods: ["GET"], serve });
}

function serveUser(call: Call, name: string): Promise<HttpResponse> {
  const serve = async (): Promise<HttpResponse> => {
    if (call.request.method === "GET") return showUser(call, name);
    if (call.request.method === "PUT") return putUser(call, name);
    return settle(await call.store.deleteUser(name), call, () => jsonResponse(200, "", call.headers));
  };
  return asRoot(call, { methods: oneMethods, serve });
}

function showUser({ store, headers }: Call, name: string): HttpResponse {
  const user = store.user(name);
  if (user === undefined) return messageResponse(404, `auth: User ${name} does not exist.`, headers);

  const roles: V2Role[] = [];
  for (const roleName of user.roles ?? []) {
    const role = store.role(roleName);
    if (role === undefined) return messageResponse(404, `auth: Role ${roleName} does not exist.`, headers);
    roles.push(role);
  }

  return jsonResponse(200, `${formatUserWithRoles(user.user, roles)}\n`, headers);
}

async function putUser(call: Call, name: string): Promise<HttpResponse> {
  const { request, store, headers } = call;
  const user = parseUser(decodeDocument(request.body));
  if (user === undefined) return messageResponse(400, "Invalid JSON in request body.", headers);
  if (user.user !== name) return messageResponse(400, "User JSON name does not match the name in the URL", headers);

  const isChange = (user.grant ?? []).length > 0 || (user.revoke ?? []).length > 0;
  const hasRoles = (user.roles ?? []).length > 0;
  if (isChange && hasRoles) return messageResponse(400, "User JSON contains both roles and grant/revoke", headers);

  // A request with roles creates a user, which must not exist yet. A request with only a password creates or updates
  // the user.
  const creates = !isChange && (hasRoles || store.user(name) === undefined);
  const outcome = creates ? await store.createUser(user) : await store.updateUser(user);
  const status = creates && !hasRoles ? 201 : 200;
  return settle(outcome, call, (out) => jsonResponse(status, `${formatUser(out)}\n`, headers));
}

function serveRole(call: Call, name: string): Promise<HttpResponse> {
  const { store, headers } = call;
  const serve = async (): Promise<HttpResponse> => {
    if (call.request.method === "PUT") return putRole(call, name);
    if (call.request.method === "DELETE")
      return settle(await store.deleteRole(name), call, () => jsonResponse(200, "", headers));
    const role = store.role(name);
    if (role === undefined) return messageResponse(404, `auth: Role ${name} does not exist.`, headers);
    return jsonResponse(200, `${formatRole(role)}\n`, headers);
  };
  return asRoot(call, { methods: oneMethods, serve });
}

async function putRole(call: Call, name: string): Promise<HttpResponse> {
  const { request, store, headers } = call;
  const role = parseRole(decodeDocument(request.body));
  if (role === undefined) return messageResponse(400, "Invalid JSON in request body.", headers);
  if (role.role !== name) return messageResponse(400, "Role JSON name does not match the name in the URL", headers);

  const creates = allowsNothing(role.grant) && allowsNothing(role.revoke);
  if (!creates && !allowsNothing(role.permissions))
    return messageResponse(400, "Role JSON contains both permissions and grant/revoke", headers);

  const outcome = creates ? await store.createRole(role) : await store.updateRole(role);
  return settle(outcome, call, (out) => jsonResponse(creates ? 201 : 200, `${formatRole(out)}\n`, headers));
}

function settle<T extends object>(
  outcome: AuthOutcome<T>,
  { headers }: Call,
  respond: (done: T) => HttpResponse,
): HttpResponse {
  if ("done" in outcome) return respond(outcome.done);
  if (isAuthProblem(outcome)) return messageResponse(outcome.status, outcome.problem, headers);
  const { failure } = outcome;
  if (failure.code === 300) return messageResponse(500, "Internal Server Error", headers);
  return failureResponse(failure, headers);
}
