/** The rules of every gRPC method, for the server, the gateway and the client. A method without a row is a compile error. */
import { services } from "./generated/index.ts";

/** States how one method is authorized, classified and retried. */
export interface MethodRules {
  /** `open`: no authentication. `user`: any user. `root`: the role root. `handler`: authorized per request, where it is read or applied. */
  readonly permission: "open" | "user" | "root" | "handler";
  /** The class of the method for admission and the audit log. */
  readonly kind: "write" | "read" | "watch" | "keepAlive" | "login" | "health" | "status" | "admin";
  /** Whether no request changes anything, apart from creating a token. */
  readonly isReadOnly: boolean;
  /** After a member fails, a client may `repeat` the call or `resume` the stream at another. */
  readonly retry: "never" | "repeat" | "resume";
  /** Set if every call gives something up, so that rate limits let it pass. */
  readonly isRelease?: true;
  /** Set if etcd added the method after 3.4. */
  readonly isAfter34?: true;
  /** Set if its log entry names no user, so that only the proposing member authorizes it. */
  readonly isProposedWithoutUser?: true;
  /** Set if the token of an isolated member is valid for it. */
  readonly allowsLocalLogin?: true;
}

type Services = typeof services;

const reads = { isReadOnly: true, retry: "repeat" } as const;
const writes = { isReadOnly: false, retry: "never" } as const;

const table: { [Service in keyof Services]: Record<keyof Services[Service], MethodRules> } = {
  Backup: {
    Status: { permission: "root", kind: "admin", ...reads },
  },
  KV: {
    Range: { permission: "handler", kind: "read", ...reads, allowsLocalLogin: true },
    RangeStream: {
      permission: "handler",
      kind: "read",
      ...reads,
      retry: "never",
      isAfter34: true,
      allowsLocalLogin: true,
    },
    Put: { permission: "handler", kind: "write", ...writes },
    DeleteRange: { permission: "handler", kind: "write", ...writes, isRelease: true },
    Txn: { permission: "handler", kind: "write", ...writes },
    Compact: { permission: "root", kind: "admin", ...writes, isProposedWithoutUser: true },
  },
  Watch: {
    Watch: { permission: "handler", kind: "watch", ...reads, retry: "resume" },
  },
  Lease: {
    LeaseGrant: { permission: "user", kind: "write", ...writes, retry: "repeat", isProposedWithoutUser: true },
    LeaseRevoke: { permission: "user", kind: "write", ...writes, retry: "repeat", isRelease: true },
    LeaseKeepAlive: { permission: "handler", kind: "keepAlive", ...writes, retry: "resume" },
    LeaseTimeToLive: { permission: "user", kind: "read", ...reads },
    LeaseLeases: { permission: "user", kind: "read", ...reads },
  },
  Cluster: {
    MemberAdd: { permission: "root", kind: "admin", ...writes, isProposedWithoutUser: true },
    MemberRemove: { permission: "root", kind: "admin", ...writes, isProposedWithoutUser: true },
    MemberUpdate: { permission: "root", kind: "admin", ...writes, isProposedWithoutUser: true },
    MemberList: { permission: "user", kind: "status", ...reads, allowsLocalLogin: true },
    MemberPromote: { permission: "root", kind: "admin", ...writes, isProposedWithoutUser: true },
  },
  Maintenance: {
    Alarm: { permission: "handler", kind: "admin", ...writes, retry: "repeat", isProposedWithoutUser: true },
    Status: { permission: "user", kind: "status", ...reads, allowsLocalLogin: true },
    Defragment: { permission: "root", kind: "admin", ...writes },
    Hash: { permission: "root", kind: "admin", ...reads },
    HashKV: { permission: "root", kind: "admin", ...reads, allowsLocalLogin: true },
    Snapshot: { permission: "root", kind: "admin", ...reads, retry: "never", allowsLocalLogin: true },
    MoveLeader: { permission: "root", kind: "admin", ...writes, retry: "repeat" },
    Downgrade: { permission: "root", kind: "admin", ...writes, isProposedWithoutUser: true, isAfter34: true },
  },
  Auth: {
    AuthEnable: { permission: "handler", kind: "admin", ...writes },
    AuthDisable: { permission: "handler", kind: "admin", ...writes },
    AuthStatus: { permission: "handler", kind: "admin", ...reads, isAfter34: true },
    Authenticate: { permission: "open", kind: "login", ...reads },
    UserAdd: { permission: "handler", kind: "admin", ...writes },
    UserGet: { permission: "handler", kind: "admin", ...reads },
    UserList: { permission: "handler", kind: "admin", ...reads },
    UserDelete: { permission: "handler", kind: "admin", ...writes },
    UserChangePassword: { permission: "handler", kind: "admin", ...writes },
    UserGrantRole: { permission: "handler", kind: "admin", ...writes },
    UserRevokeRole: { permission: "handler", kind: "admin", ...writes },
    RoleAdd: { permission: "handler", kind: "admin", ...writes },
    RoleGet: { permission: "handler", kind: "admin", ...reads },
    RoleList: { permission: "handler", kind: "admin", ...reads },
    RoleDelete: { permission: "handler", kind: "admin", ...writes },
    RoleGrantPermission: { permission: "handler", kind: "admin", ...writes },
    RoleRevokePermission: { permission: "handler", kind: "admin", ...writes },
  },
  Health: {
    Check: { permission: "open", kind: "health", ...reads },
    List: { permission: "open", kind: "health", ...reads, isAfter34: true },
    Watch: { permission: "open", kind: "health", ...reads, retry: "never" },
  },
  Audit: {
    FindChanges: { permission: "root", kind: "admin", ...reads },
  },
  Inspect: {
    Watched: { permission: "root", kind: "admin", ...reads },
  },
  Quota: {
    Usage: { permission: "handler", kind: "read", ...reads },
    Clients: { permission: "root", kind: "admin", ...reads },
    QuotaSet: { permission: "root", kind: "admin", ...writes },
    QuotaDelete: { permission: "root", kind: "admin", ...writes },
    QuotaList: { permission: "user", kind: "admin", ...reads },
    RateLimitSet: { permission: "root", kind: "admin", ...writes },
    RateLimitDelete: { permission: "root", kind: "admin", ...writes },
    RateLimitList: { permission: "root", kind: "admin", ...reads },
  },
  Replica: {
    Status: { permission: "user", kind: "status", ...reads },
    Promote: { permission: "root", kind: "admin", ...writes },
  },
  Election: {
    Campaign: { permission: "handler", kind: "write", ...writes },
    Proclaim: { permission: "handler", kind: "write", ...writes },
    Leader: { permission: "handler", kind: "read", ...reads },
    Observe: { permission: "handler", kind: "watch", ...reads, retry: "resume" },
    Resign: { permission: "handler", kind: "write", ...writes, isRelease: true },
  },
  Lock: {
    Lock: { permission: "handler", kind: "write", ...writes },
    Unlock: { permission: "handler", kind: "write", ...writes, isRelease: true },
  },
};

const rulesByPath: ReadonlyMap<string, MethodRules> = new Map(
  Object.entries(table).flatMap(([service, rows]) => {
    const methods: Record<string, { path: string }> = services[service as keyof Services];
    return Object.entries<MethodRules>(rows).map(([name, rules]) => [methods[name]!.path, rules] as const);
  }),
);
const strictest: MethodRules = { permission: "root", kind: "admin", ...writes };

/** Returns the rules of the method at a gRPC path. An unknown method requires root and is never retried. */
export function methodRulesOf(path: string): MethodRules {
  return rulesByPath.get(path) ?? strictest;
}
