/**
 * The authorization matrix: every method of the API, with requests for different keys, against six callers. etcd 3.7.1
 * gives the same results for the methods that it has, except that it ends `Observe` without an error.
 */
import {
  AlarmAction,
  authpb,
  emptyBytes,
  etcdserverpb,
  type MethodInfo,
  type ServiceName,
  services,
  v3electionpb,
  v3lockpb,
  type etcdserverpb as wire,
} from "@etcd-ts/proto";

/**
 * The callers of the matrix, in order: no token, an invalid token, a user without permissions, a user with access to
 * `a/1`, a user with access to the prefix `a/`, and root.
 */
export const accessCallers = ["nobody", "stranger", "plain", "single", "prefix", "root"] as const;
/** The name of a caller in `accessCallers`. */
export type AccessCaller = (typeof accessCallers)[number];

/**
 * The authorization result of a call: `-` no user name, `?` invalid token, `x` permission denied, `+` authorized (the
 * call may still fail for another reason).
 */
export type Verdict = "-" | "?" | "x" | "+";

/** A call and its expected verdicts, in the order of `accessCallers`. */
export interface AccessCase {
  readonly title: string;
  readonly method: MethodInfo<unknown, unknown>;
  readonly request: unknown;
  readonly expected: string;
}

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

function row<Request, Path extends string>(
  expected: string,
  method: MethodInfo<Request, unknown> & { readonly path: Path },
  request: Partial<Request> = {},
  about = "",
): AccessCase & { readonly method: { readonly path: Path } } {
  const title = `${method.path.slice(1)}${about === "" ? "" : ` ${about}`}`;
  return { title, method, request: method.request.create(request), expected };
}

const { Auth, Browse, Cluster, Election, Health, Inspect, KV, Lease, Lock, Maintenance, Watch } = services;
const key = bytes("a/1");
const inside = bytes("a/2");
const secret = bytes("s");
const below = { key: bytes("a/"), rangeEnd: bytes("a0") };
const onward = { key, rangeEnd: Uint8Array.of(0) };
const { RequestOp, PutRequest, RangeRequest, DeleteRangeRequest, TxnRequest, Compare, WatchCreateRequest } =
  etcdserverpb;
const range = (keys: Partial<wire.RangeRequest>) => RequestOp.create({ requestRange: RangeRequest.create(keys) });
const put = (request: Partial<wire.PutRequest>) => RequestOp.create({ requestPut: PutRequest.create(request) });
const remove = (keys: Partial<wire.DeleteRangeRequest>) =>
  RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create(keys) });
const nested = (request: Partial<wire.TxnRequest>) => RequestOp.create({ requestTxn: TxnRequest.create(request) });
const watch = (keys: Partial<wire.WatchCreateRequest>) => ({ createRequest: WatchCreateRequest.create(keys) });

const reads = [KV.Range, KV.RangeStream].flatMap((method) => [
  row("-?x+++", method, { key }, "of one key"),
  row("-?x+++", method, { key, serializable: true }, "of one key, serializable"),
  row("-?xx++", method, below, "of a prefix"),
  row("-?xx++", method, { ...below, countOnly: true }, "that counts a prefix"),
  row("-?xxx+", method, onward, "from a key on"),
  row("-?xxx+", method, { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) }, "of everything"),
  row("-?xxx+", method, { key: secret }, "of another's key"),
]);

const writes = [
  row("-?x+++", KV.Put, { key }, "of one key"),
  row("-?x+++", KV.Put, { key, prevKv: true }, "with the value before"),
  row("-?x+++", KV.Put, { key, lease: 1n }, "on a lease of one's own"),
  row("-?xxx+", KV.Put, { key, lease: 2n }, "on a lease with another's key"),
  row("-?xxx+", KV.Put, { key: secret }, "of another's key"),
  row("-?x+++", KV.DeleteRange, { key }, "of one key"),
  row("-?xx++", KV.DeleteRange, { ...below, prevKv: true }, "of a prefix"),
  row("-?xxx+", KV.DeleteRange, onward, "from a key on"),
  row("-?xxx+", KV.Compact, { revision: 1 }),
];

const transactions = [
  row("+?++++", KV.Txn, {}, "that is empty"),
  row("-?x+++", KV.Txn, { compare: [Compare.create({ key })] }, "that compares one key"),
  row("-?xxx+", KV.Txn, { compare: [Compare.create(onward)] }, "that compares from a key on"),
  row(
    "-?xx++",
    KV.Txn,
    { success: [range({ key })], failure: [range({ key: inside })] },
    "that reads in both branches",
  ),
  row(
    "-?xxx+",
    KV.Txn,
    { success: [range({ key })], failure: [put({ key: secret })] },
    "that writes where it will not go",
  ),
  row("-?xxx+", KV.Txn, { success: [put({ key, lease: 2n })] }, "that puts on a lease with another's key"),
  row("-?xxx+", KV.Txn, { success: [remove(onward)] }, "that deletes from a key on"),
  row("-?x+++", KV.Txn, { success: [nested({ success: [put({ key })] })] }, "within another"),
  row(
    "-?xxx+",
    KV.Txn,
    { success: [nested({ failure: [range({ key: secret })] })] },
    "that reads another's key within",
  ),
  row(
    "-?xxx+",
    KV.Txn,
    { failure: [nested({ success: [nested({ compare: [Compare.create({ key: secret })] })] })] },
    "that compares two levels down",
  ),
];

const watches = [
  row("-?x+++", Watch.Watch, watch({ key }), "of one key"),
  row("-?xx++", Watch.Watch, watch(below), "of a prefix"),
  row("-?xxx+", Watch.Watch, watch(onward), "from a key on"),
  row("-?xxx+", Watch.Watch, watch({}), "of no key"),
];

const leases = [
  row("-?++++", Lease.LeaseGrant, { ttl: 60 }),
  row("-?x+++", Lease.LeaseKeepAlive, { id: 1n }, "of one with one's own key"),
  row("-?xxx+", Lease.LeaseKeepAlive, { id: 2n }, "of one with another's key"),
  row("-?++++", Lease.LeaseKeepAlive, { id: 3n }, "of an empty one"),
  row("-?++++", Lease.LeaseTimeToLive, { id: 2n }),
  row("-?x+++", Lease.LeaseTimeToLive, { id: 1n, keys: true }, "with one's own key"),
  row("-?xxx+", Lease.LeaseTimeToLive, { id: 2n, keys: true }, "with another's key"),
  row("-?xxx+", Lease.LeaseLeases),
  row("-?xxx+", Lease.LeaseRevoke, { id: 2n }, "of one with another's key"),
  row("-?++++", Lease.LeaseRevoke, { id: 3n }, "of an empty one"),
];

const operations = [
  row("-?++++", Cluster.MemberList),
  row("-?xxx+", Cluster.MemberAdd, { peerUrls: ["http://127.0.0.1:1"], isLearner: true }),
  row("-?xxx+", Cluster.MemberRemove, { id: 5n }),
  row("-?xxx+", Cluster.MemberUpdate, { id: 5n, peerUrls: ["http://127.0.0.1:1"] }),
  row("-?xxx+", Cluster.MemberPromote, { id: 5n }),
  row("-?++++", Maintenance.Status),
  row("-?++++", Maintenance.Alarm, { action: AlarmAction.GET }, "that looks"),
  row("-?xxx+", Maintenance.Alarm, { action: AlarmAction.DEACTIVATE, memberId: 5n, alarm: 1 }, "that changes"),
  row("-?xxx+", Maintenance.Defragment),
  row("-?xxx+", Maintenance.Hash),
  row("-?xxx+", Maintenance.HashKV),
  row("-?xxx+", Maintenance.Snapshot),
  row("-?xxx+", Maintenance.MoveLeader, { targetId: 5n }),
  row("-?xxx+", Maintenance.Downgrade),
  row("-?xx++", Browse.List, { prefix: below.key }, "of a prefix"),
  row("-?xx++", Browse.List, { pattern: bytes("a/*"), serializable: true }, "of a pattern below a prefix"),
  row("-?xxx+", Browse.List, { pattern: bytes("*/1"), from: key }, "of a pattern that spans all keys"),
  row("-?x+++", Browse.History, { key }, "of one key"),
  row("-?xxx+", Browse.History, { key: secret }, "of another's key"),
  row("-?xxx+", Inspect.Watched),
  row("-?xxx+", Inspect.Contents),
  row("-?++++", services.Replica.Status),
  row("-?xxx+", services.Replica.Promote),
  row("-?xxx+", services.Audit.FindChanges),
  row("-?xxx+", services.Backup.Status),
  row("-?xxx+", services.Witness.Status),
  row("-?xxx+", services.Witness.Set),
  row("-?xxx+", services.Witness.Remove),
  row("-?xxx+", services.Witness.Forget),
  row("-?xxx+", services.Doctor.Examine),
  // Without a prefix, Usage reads the whole key space.
  row("-?xxx+", services.Quota.Usage),
  row("-?xxx+", services.Quota.Clients),
  row("-?xxx+", services.Quota.QuotaSet),
  row("-?xxx+", services.Quota.QuotaDelete),
  row("-?++++", services.Quota.QuotaList),
  row("-?xxx+", services.Quota.RateLimitSet),
  row("-?xxx+", services.Quota.RateLimitDelete),
  row("-?xxx+", services.Quota.RateLimitList),
  row("++++++", services.Requests.Position),
  row("++++++", Health.Check),
  row("++++++", Health.List),
  row("++++++", Health.Watch),
];

const queues = [
  row("-?xx++", Lock.Lock, v3lockpb.LockRequest.create({ name: bytes("a/l"), lease: 1n })),
  row("-?x+++", Lock.Unlock, v3lockpb.UnlockRequest.create({ key })),
  row("-?xx++", Election.Campaign, v3electionpb.CampaignRequest.create({ name: bytes("a/e"), lease: 1n })),
  row("-?xx++", Election.Leader, v3electionpb.LeaderRequest.create({ name: bytes("a/e") })),
  row("-?xxx+", Election.Leader, v3electionpb.LeaderRequest.create({ name: secret }), "of another's election"),
  row(
    "-?xx++",
    Election.Proclaim,
    v3electionpb.ProclaimRequest.create({ leader: { name: bytes("a/e"), key: inside, rev: 1, lease: 1n } }),
  ),
  row(
    "-?xx++",
    Election.Resign,
    v3electionpb.ResignRequest.create({ leader: { name: bytes("a/e"), key: inside, rev: 1, lease: 1n } }),
  ),
  row("-?xx++", Election.Observe, v3electionpb.LeaderRequest.create({ name: bytes("a/e") })),
];

const users = [
  row("++++++", Auth.Authenticate, { name: "root", password: "wrong" }),
  row("+?++++", Auth.AuthStatus),
  row("-?xxx+", Auth.AuthEnable),
  row("-?xxx+", Auth.UserAdd, { name: "root", password: "another" }),
  row("-?xxx+", Auth.UserGet, { name: "root" }, "of another"),
  row("-?+xx+", Auth.UserGet, { name: "plain" }, "of oneself"),
  row("-?xxx+", Auth.UserList),
  row("-?xxx+", Auth.UserDelete, { name: "unknown" }),
  row("-?xxx+", Auth.UserChangePassword, { name: "unknown", password: "another" }),
  row("-?xxx+", Auth.UserGrantRole, { user: "unknown", role: "root" }),
  row("-?xxx+", Auth.UserRevokeRole, { name: "unknown", role: "root" }),
  row("-?xxx+", Auth.RoleAdd, { name: "single" }),
  row("-?x+x+", Auth.RoleGet, { role: "single" }),
  row("-?xxx+", Auth.RoleList),
  row("-?xxx+", Auth.RoleDelete, { role: "unknown" }),
  row("-?xxx+", Auth.RoleGrantPermission, { name: "unknown" }),
  row("-?xxx+", Auth.RoleRevokePermission, { role: "unknown" }),
  row("-?xxx+", Auth.AuthDisable),
];

const cases = [...reads, ...writes, ...transactions, ...watches, ...leases, ...operations, ...queues, ...users];

type PathsOf<Methods> = Methods extends Record<string, { path: infer Path }> ? Path : never;
type Uncovered = Exclude<PathsOf<(typeof services)[ServiceName]>, (typeof cases)[number]["method"]["path"]>;

/**
 * All cases of the matrix. It fails to compile unless every method has a case. The last case disables authentication.
 */
export const accessTable: [Uncovered] extends [never] ? readonly AccessCase[] : { needsRow: Uncovered } = cases;

/** Makes a call as root, or anonymously while authentication is disabled. */
export type Ask = <Request, Response>(
  method: MethodInfo<Request, Response>,
  request: Partial<Request>,
) => Promise<Response>;

/** Creates the table's users and roles, and enables authentication. Each user's password is the user name. */
export async function addAccessUsers(ask: Ask): Promise<void> {
  const permType = authpb.PermissionType.READWRITE;
  for (const [name, perm] of [
    ["single", { permType, key, rangeEnd: emptyBytes }],
    ["prefix", { permType, ...below }],
  ] as const) {
    await ask(Auth.RoleAdd, { name });
    await ask(Auth.RoleGrantPermission, { name, perm });
  }

  for (const name of ["plain", "single", "prefix", "root"]) await ask(Auth.UserAdd, { name, password: name });
  for (const role of ["single", "prefix", "root"]) await ask(Auth.UserGrantRole, { user: role, role });
  await ask(Auth.AuthEnable, {});
}

/** Resets the fixtures: lease 1 with the key `a/1`, lease 2 with `s`, and lease 3 without keys. */
export async function layOutKeys(ask: Ask): Promise<void> {
  const { leases: known } = await ask(Lease.LeaseLeases, {});
  for (const { id } of known) await ask(Lease.LeaseRevoke, { id });
  for (const id of [1n, 2n, 3n]) await ask(Lease.LeaseGrant, { id, ttl: 600 });
  await ask(KV.Put, { key, lease: 1n });
  await ask(KV.Put, { key: secret, lease: 2n });
}

/** Returns the verdict for a call's status message or a watch's cancel reason. */
export function verdictOf(text: string): Verdict {
  if (text.endsWith("user name is empty")) return "-";
  if (text.endsWith("invalid auth token")) return "?";
  return text.endsWith("permission denied") ? "x" : "+";
}
