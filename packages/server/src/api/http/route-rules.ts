/**
 * The access rule of every HTTP route while v3 authentication is enabled. Access is denied by default: a path that is
 * in no table needs the v3 role `root`. A test fails for any route in the source that has no row here.
 */

/**
 * Names who may use a route while v3 authentication is enabled.
 *
 * - `public`: everybody.
 * - `v3`: the handler makes v3 calls in the client's name, and those are authorized.
 * - `v2`: if v2 authentication is enabled, the handler checks v2's users and guest role; otherwise the v3 role `root`.
 * - `cluster`: the v3 role `root`; if v2 authentication is enabled, also everybody who has access to v2, because v2
 *   clients discover the members before their first request.
 * - `root`: the v3 role `root`.
 */
export type AccessRule = "public" | "v3" | "v2" | "cluster" | "root";

/** The access rules for a path and everything below it. */
export interface RouteRule {
  readonly path: string;
  /** The access rule for GET and HEAD requests. */
  readonly read: AccessRule;
  /** The access rule for all methods other than GET and HEAD. */
  readonly write: AccessRule;
  /**
   * The effect of a request, if its HTTP method does not imply it. `reads`: nothing changes. `replicated`: every method
   * may propose a change. `local`: changes affect only this process, and work without a quorum.
   */
  readonly effect?: "reads" | "replicated" | "local";
  /** Whether errors carry a numeric `errorCode`, as errors of `/v2/keys` do. */
  readonly hasErrorCodes?: true;
}

function rows(paths: readonly string[], rule: Omit<RouteRule, "path">): RouteRule[] {
  return paths.map((path) => ({ path, ...rule }));
}

const open = { read: "public", write: "public" } as const;
const ofV2 = { read: "v2", write: "v2" } as const;
const clusterPages = ["/v1", "/v2"].flatMap((api) =>
  ["leader", "machines", "peers", "stats"].map((name) => `${api}/${name}`),
);

/** The routes of client listeners, in every dialect. The first matching row applies. */
export const clientRouteRules: readonly RouteRule[] = [
  ...rows(["/v2/keys", "/v1/keys", "/mod/v2/lock", "/mod/v2/leader"], { ...ofV2, hasErrorCodes: true }),
  ...rows(["/v3", "/v3beta", "/dashboard"], { read: "v3", write: "v3" }),
  ...rows(["/health", "/livez", "/readyz", "/version", "/metrics"], open),
  ...rows(["/v1/watch", "/v2/migration/snapshot"], { ...ofV2, effect: "reads", hasErrorCodes: true }),
  ...rows(["/v2/members", "/v2/auth/enable"], { read: "cluster", write: "v2" }),
  ...rows(["/v2/auth"], ofV2),
  ...rows([...clusterPages, "/mod/dashboard/"], { read: "cluster", write: "cluster", effect: "reads" }),
  // Without the trailing slash, this path only redirects to `/mod/dashboard/`, so it is public.
  ...rows(["/mod/dashboard"], open),
  ...rows(["/debug/vars", "/debug/pprof", "/config/local/log"], { read: "root", write: "root", effect: "local" }),
];

/**
 * The routes of peer listeners. The peer protocol has no logins, so its routes are public and only mutual TLS protects
 * them. Standby machines read the 0.4 configuration and the list of machines as part of that protocol.
 */
export const peerRouteRules: readonly RouteRule[] = [
  ...rows(["/raft", "/members", "/leases", "/downgrade", "/v2/held", "/dashboard"], open),
  ...rows(["/version", "/name", "/etcdURL", "/log"], open),
  ...rows(["/v2/admin/machines/"], { read: "cluster", write: "v2", hasErrorCodes: true }),
  ...rows(["/v2/admin/machines", "/v2/admin/config"], { read: "public", write: "v2", hasErrorCodes: true }),
  ...rows(["/remove"], { ...ofV2, hasErrorCodes: true }),
  ...rows(["/join"], { read: "root", write: "root", effect: "replicated" }),
];

/** The rule for paths that match no other `RouteRule`. */
export const defaultRouteRule: RouteRule = { path: "/", read: "root", write: "root", effect: "local" };

/** Returns the first rule that matches `path`, or the default rule. `path` must be decoded and normalized. */
export function routeRuleOf(rules: readonly RouteRule[], path: string): RouteRule {
  for (const rule of rules) {
    const { length } = rule.path;
    if (!path.startsWith(rule.path)) continue;
    if (path.length === length || path[length] === "/" || path[length - 1] === "/") return rule;
  }
  return defaultRouteRule;
}
