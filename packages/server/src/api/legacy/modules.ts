/**
 * The routes of the dashboard, lock and leader modules of etcd 0.2 and 0.3, below `/mod`. They are served in those two
 * dialects, and by every listener when modules are enabled.
 */
import type { Clock, HttpAnswer, HttpRequest, HttpResponse } from "../../ports/index.ts";
import { escapeHtml, goRedirect, pageNotFound, pathProblem, plainError } from "../http/index.ts";
import type { V2AuthGuard, V2Member } from "../v2/index.ts";
import { guessedType } from "./legacy-dialect.ts";
import { bareRedirect } from "./legacy-responses.ts";
import type { LegacyRoute } from "./legacy-routes.ts";
import { LockModule, lockKeys, moduleError } from "./lock-module.ts";
import { anyFormValues } from "./multipart-form.ts";

/** The member, its auth guard, and the release whose modules to serve. */
export interface ModulesOptions {
  readonly member: V2Member;
  readonly clock: Clock;
  readonly guard: V2AuthGuard;
  /**
   * The etcd release whose modules are served. 0.2 had only the dashboard module, with two named pages and no redirect
   * to the dashboard. 0.4 had no modules, so it gets those of 0.3, with the errors that its API document promises.
   */
  readonly generation: "0.2" | "0.3" | "0.4";
  /**
   * Registers a callback that runs when authentication becomes required, so that anonymous lock waiters can be
   * dismissed.
   */
  readonly onLoginRequired?: (run: () => void) => void;
}

/** Returns the routes of all modules, which are below `/mod`. */
export function createModules({ member, clock, guard, generation, onLoginRequired }: ModulesOptions): LegacyRoute[] {
  const entry: LegacyRoute = (request, path) => (path === "/mod" ? bareRedirect("/", request.method) : undefined);
  const dashboard = createDashboard(member, generation === "0.2" ? "0.2" : "0.3");
  if (generation === "0.2") return [entry, dashboard];

  const lock = new LockModule({ member, clock, guard, followsDocument: generation === "0.4" });
  onLoginRequired?.(() => lock.dismissWaiters());
  const serveLock: ModuleHandler = (request, key) => lock.serve(request, key);
  return [
    entry,
    dashboard,
    below("/mod/v2/lock", withGuard(serveLock, guard)),
    below("/mod/v2/leader", withGuard(createLeaderModule(lock), guard)),
  ];
}

type ModuleHandler = (request: HttpRequest, key: string) => HttpAnswer | undefined;

/** Wraps a handler in the auth guard. Locks are keys, and need the same permissions. */
function withGuard(serve: ModuleHandler, guard: V2AuthGuard): ModuleHandler {
  return (request, key) => {
    const outcomes = {
      serve: () => serve(request, key) ?? pageNotFound(),
      refuse: () => moduleError(110, "Insufficient credentials"),
    };
    return guard.protect(request, { path: `${lockKeys}${key}`, recursive: false }, outcomes);
  };
}

function below(prefix: string, serve: ModuleHandler): LegacyRoute {
  return (request, path) => {
    if (path === prefix) return bareRedirect("/", request.method);
    if (!path.startsWith(`${prefix}/`) || path.includes("\n")) return undefined;
    const tooLarge = pathProblem(path);
    if (tooLarge !== undefined) return plainError(400, tooLarge);
    return serve(request, path.slice(prefix.length));
  };
}

function createDashboard(member: V2Member, generation: "0.2" | "0.3"): LegacyRoute {
  const prefix = "/mod/dashboard/";
  const pages = generation === "0.2" ? ["", "browser", "stats"] : [""];
  return (request, path) => {
    if (path === "/mod/dashboard" && generation === "0.3") {
      const { headers, body } = goRedirect(prefix, request.method);
      const found = typeof body === "string" ? body.replace("Moved Permanently", "Found") : body;
      return { status: 302, headers, body: found };
    }

    if (!path.startsWith(prefix)) return undefined;
    const page = path.slice(prefix.length);
    if (pages.includes(page)) return dashboardPage(member);
    if (generation === "0.3" && (page === "browser" || page === "stats")) return undefined;
    return plainError(404, `${page}: File not found`);
  };
}

/**
 * Returns the handler of the leader election module. An election is a lock whose value is the leader's name. The
 * handler's `key` is the decoded path after `/mod/v2/leader`.
 */
function createLeaderModule(lock: LockModule): ModuleHandler {
  return (request, key) => {
    const values = anyFormValues(request);
    const name = values.get("name") ?? "";
    switch (request.method) {
      case "GET":
        return passedOn(lock.show(key, "value"));
      case "PUT": {
        if (name === "") return moduleError(206, "Set");
        const times = { ttl: values.get("ttl") ?? "", timeout: values.get("timeout") ?? "" };
        return passedOn(lock.acquire(key, { ...times, value: name, request }));
      }
      case "DELETE":
        return name === "" ? moduleError(206, "Delete") : passedOn(lock.release(key, { index: "", value: name }));
      default:
        return undefined;
    }
  };
}

/**
 * Returns the status and body of the lock module's response. As in Go etcd, the headers are dropped, except for the
 * content type that Go would detect from the body.
 */
async function passedOn(response: HttpAnswer): Promise<HttpResponse> {
  const { status, body } = await response;
  return { status, headers: body === "" ? {} : { "Content-Type": guessedType }, body };
}

/** Returns a plain page with the members and this member's counters, which reloads every five seconds. */
function dashboardPage(member: V2Member): HttpResponse {
  const rows = member.members().map(({ id, name, clientUrls, peerUrls }) => {
    const state = id === member.leaderId() ? "leader" : "follower";
    const cells = [name, state, clientUrls.join(", "), peerUrls.join(", ")];
    return `<tr>${cells.map((cell) => `<td>${escapeHtml(cell)}</td>`).join("")}</tr>`;
  });
  const counts = Object.entries(member.storeStats()).map(
    ([name, count]) => `<tr><td>${name}</td><td>${count}</td></tr>`,
  );
  const body = `<!DOCTYPE html>
<html><head><meta charset="utf-8"><title>etcd dashboard</title><meta http-equiv="refresh" content="5"></head>
<body><h1>etcd</h1>
<h2>Machines</h2>
<table><tr><th>name</th><th>state</th><th>client</th><th>peer</th></tr>${rows.join("")}</table>
<h2>Store</h2>
<p>etcd index ${member.index()}, raft index ${member.raftIndex()}, raft term ${member.raftTerm()}</p>
<table>${counts.join("")}</table>
</body></html>
`;
  return { status: 200, headers: { "Content-Type": "text/html; charset=utf-8" }, body };
}
