/**
 * Test requests for every row of the route tables, each with the callers that may make it. No request changes the
 * permissions that a later request depends on.
 */

/**
 * The clients that may make a request, stated independently of the server's tables. `keys` and `admin` are the routes
 * that v2 authentication covers. `cluster` stands for the member and statistics routes.
 * `v3Root` requires v3's root role, and `v3User` any v3 user with a token.
 */
export type Audience = "everybody" | "keys" | "admin" | "cluster" | "v3Root" | "v3User";

/** A test request: its request line, the clients that may make it, and its body. */
export type Probe = readonly [line: string, audience: Audience, body?: object | string];

const clusterPages = ["leader", "machines", "peers", "stats/self", "stats/leader", "stats/store"];

/** The test requests for the routes of client listeners. */
export const clientProbes: readonly Probe[] = [
  ...["health", "livez", "readyz", "version", "metrics"].map((name): Probe => [`GET /${name}`, "everybody"]),
  ["PUT /v2/keys/a", "keys", "value=1"],
  ["PUT /%76%32/%6beys/a", "keys", "value=1"],
  ["GET /v2/keys/a", "keys"],
  ["GET /v2/keys/a?quorum=true", "keys"],
  ["POST /v1/keys/a", "keys", "value=1"],
  ["GET /v1/keys/a", "keys"],
  ["POST /v1/watch/a", "keys", "index=x"],
  ["POST /mod/v2/lock/a", "keys", "ttl=x"],
  ["GET /mod/v2/lock/a", "keys"],
  ["DELETE /mod/v2/leader/a", "keys"],
  ["PUT /dashboard/api/v2/keys/a", "keys", "value=1"],
  ["GET /mod/dashboard/api/v2/keys/a", "keys"],
  ["GET /v2/migration/snapshot", "admin"],
  ["POST /v2/members", "admin", { peerURLs: ["no URL"] }],
  ["POST /dashboard/api/v2/members", "admin", { peerURLs: ["no URL"] }],
  ["GET /v2/auth/users", "admin"],
  ["PUT /v2/auth/roles/a", "admin", { role: "b" }],
  ["GET /v2/auth/enable", "cluster"],
  ["GET /v2/members", "cluster"],
  ["GET /mod/dashboard", "everybody"],
  ["GET /dashboard/api/v2/stats/store", "cluster"],
  ...clusterPages.flatMap((page) => ["v1", "v2"].map((api): Probe => [`GET /${api}/${page}`, "cluster"])),
  ["GET /debug/vars", "v3Root"],
  ["GET /debug/pprof/cmdline", "v3Root"],
  ["PUT /config/local/log", "v3Root", { Level: "none" }],
  ["GET /dashboard/", "everybody"],
  ["GET /dashboard/api/cluster", "v3User"],
  ["GET /dashboard/api/history", "v3User"],
  ["GET /dashboard/api/leases", "v3User"],
  ["GET /dashboard/api/locks", "v3User"],
  ["GET /dashboard/api/slow", "v3User"],
  ["GET /dashboard/api/watchers", "v3User"],
  ["POST /v3/cluster/member/list", "v3User", {}],
  ["POST /v3beta/cluster/member/list", "v3User", {}],
];

/** The test requests for the routes that replace the dashboard under `--enable-dashboard=false`. */
export const plainDashboardProbes: readonly Probe[] = [["GET /mod/dashboard/", "cluster"]];

/** The test requests for the peer listener of a 0.4 member. */
export const peerProbes: readonly Probe[] = [
  ...[
    "raft/probing",
    "members",
    "downgrade/enabled",
    "v2/held",
    "dashboard/history/",
    "version",
    "name",
    "etcdURL",
    "log",
  ].map((name): Probe => [`GET /${name}`, "everybody"]),
  ["POST /leases", "everybody", "no lease"],
  ["GET /v2/admin/config", "everybody"],
  ["GET /v2/admin/machines", "everybody"],
  ["GET /v2/admin/machines/m", "cluster"],
  ["PUT /v2/admin/config", "admin", {}],
  ["DELETE /v2/admin/machines/none", "admin"],
  ["DELETE /remove/none", "admin"],
  ["POST /join", "v3Root", {}],
  ["GET /join", "v3Root", {}],
];
