/**
 * The rules of every gRPC method, for the server, the gateway, the proxy and the client. A method without a row is a
 * compile error.
 */
import { MemberListRequest, RangeRequest, serviceNames, services, TxnRequest } from "./generated/index.ts";

/**
 * The effect of a request. `write`: changes keys or leases. `read`: reads keys or leases. `watch`: opens a watch stream
 * or a long poll. `keepAlive`: renews leases. `login`: Authenticate. `health`: health, version and metrics. `status`:
 * lists members or reports their status. `admin`: everything else, whether it reads or changes (auth, membership,
 * maintenance, quotas).
 */
export type RequestKind = "write" | "read" | "watch" | "keepAlive" | "login" | "health" | "status" | "admin";

/** The rules for how one gRPC method is authorized, classified and retried. */
export interface MethodRules {
  /**
   * The permission that the method requires. `open`: no authentication. `name`: any valid token or certificate, even
   * one that names no user, as monitoring often has. `user`: any authenticated user. `root`: the root role. `handler`:
   * each request is authorized separately, when it is read or applied.
   */
  readonly permission: "open" | "name" | "user" | "root" | "handler";
  /** The class of the method for admission and the audit log. */
  readonly kind: RequestKind;
  /** Whether the method never changes state, apart from creating a token. */
  readonly isReadOnly: boolean;
  /**
   * The retry policy after a member fails: `repeat` the call at another member, `resume` the stream there, or `never`
   * retry.
   */
  readonly retry: "never" | "repeat" | "resume";
  /** Set if a call may carry a request ID, with which it can be sent again and still takes effect at most once. */
  readonly takesRequestId?: true;
  /** Set if a member serves the method without a quorum. For other methods, `needsQuorum` examines the request. */
  readonly isLocal?: true;
  /** Set if every call of the method releases a resource. Such methods are exempt from rate limits. */
  readonly isRelease?: true;
  /** Set if etcd added the method after 3.4. */
  readonly isAfter34?: true;
  /** Set if the method's log entry names no user, so that only the proposing member authorizes the request. */
  readonly isProposedWithoutUser?: true;
  /** Set if the method accepts a local token, which a member issues while it is isolated from the cluster. */
  readonly allowsLocalLogin?: true;
  /**
   * Set if a learner serves every call of the method. Not set for reads, which it serves only if serializable.
   */
  readonly allowsLearner?: true;
  /** Set if a call waits until another client releases a lock or resigns. */
  readonly isBlocking?: true;
  /** Set if the server implements the method with KV, Lease and Watch calls on the client's behalf. */
  readonly isComposed?: true;
  /** Set if the method is a stream of finite length, which a graceful shutdown allows to finish. */
  readonly endsByItself?: true;
  /** Set if the request contains a password, in which case not even the request's size may be reported. */
  readonly hasPassword?: true;
  /**
   * Set if `etcd grpc-proxy` forwards the method unchanged, which is correct only if its messages contain no keys. The
   * proxy has a handler of its own for every other method.
   */
  readonly isForwarded?: true;
}

type Services = typeof services;

/** The name of a gRPC service, such as `KV`. */
export type ServiceName = keyof Services;

const reads = { isReadOnly: true, retry: "repeat" } as const;
const writes = { isReadOnly: false, retry: "never" } as const;
const withId = { takesRequestId: true } as const;
const local = { isLocal: true } as const;
const forwarded = { isForwarded: true } as const;

const table: { [Service in ServiceName]: Record<keyof Services[Service], MethodRules> } = {
  Backup: {
    Status: { permission: "root", kind: "admin", ...reads, ...local, ...forwarded },
  },
  Browse: {
    List: { permission: "handler", kind: "read", ...reads, allowsLocalLogin: true },
    History: { permission: "handler", kind: "read", ...reads, allowsLocalLogin: true },
  },
  Doctor: {
    Examine: {
      permission: "root",
      kind: "admin",
      ...reads,
      allowsLocalLogin: true,
      allowsLearner: true,
      ...forwarded,
      ...local,
    },
  },
  KV: {
    Range: { permission: "handler", kind: "read", ...reads, allowsLocalLogin: true },
    RangeStream: {
      permission: "handler",
      kind: "read",
      ...reads,
      retry: "resume",
      isAfter34: true,
      allowsLocalLogin: true,
      endsByItself: true,
    },
    Put: { permission: "handler", kind: "write", ...writes, ...withId },
    DeleteRange: { permission: "handler", kind: "write", ...writes, ...withId, isRelease: true },
    Txn: { permission: "handler", kind: "write", ...writes, ...withId },
    Compact: { permission: "root", kind: "admin", ...writes, isProposedWithoutUser: true, ...forwarded },
  },
  Watch: {
    Watch: { permission: "handler", kind: "watch", ...reads, retry: "resume", ...local },
  },
  Lease: {
    LeaseGrant: {
      permission: "user",
      kind: "write",
      ...writes,
      ...withId,
      retry: "repeat",
      isProposedWithoutUser: true,
      ...forwarded,
    },
    LeaseRevoke: {
      permission: "user",
      kind: "write",
      ...writes,
      ...withId,
      retry: "repeat",
      isRelease: true,
      ...forwarded,
    },
    LeaseKeepAlive: { permission: "handler", kind: "keepAlive", ...writes, retry: "resume" },
    LeaseTimeToLive: { permission: "user", kind: "read", ...reads },
    LeaseLeases: { permission: "user", kind: "read", ...reads, ...forwarded },
  },
  Cluster: {
    MemberAdd: { permission: "root", kind: "admin", ...writes, isProposedWithoutUser: true, ...forwarded },
    MemberRemove: { permission: "root", kind: "admin", ...writes, isProposedWithoutUser: true, ...forwarded },
    MemberUpdate: { permission: "root", kind: "admin", ...writes, isProposedWithoutUser: true, ...forwarded },
    MemberList: { permission: "name", kind: "status", ...reads, allowsLocalLogin: true },
    MemberPromote: { permission: "root", kind: "admin", ...writes, isProposedWithoutUser: true, ...forwarded },
  },
  Maintenance: {
    Alarm: {
      permission: "handler",
      kind: "admin",
      ...writes,
      retry: "repeat",
      isProposedWithoutUser: true,
      ...forwarded,
    },
    Status: {
      permission: "name",
      kind: "status",
      ...reads,
      allowsLocalLogin: true,
      ...forwarded,
      allowsLearner: true,
      ...local,
    },
    Defragment: { permission: "root", kind: "admin", ...writes, ...forwarded, ...local },
    Hash: { permission: "root", kind: "admin", ...reads, ...forwarded, ...local },
    HashKV: { permission: "root", kind: "admin", ...reads, allowsLocalLogin: true, ...forwarded, ...local },
    Snapshot: {
      permission: "root",
      kind: "admin",
      ...reads,
      retry: "never",
      allowsLocalLogin: true,
      ...forwarded,
      allowsLearner: true,
      endsByItself: true,
      ...local,
    },
    MoveLeader: { permission: "root", kind: "admin", ...writes, retry: "repeat", ...forwarded },
    Downgrade: {
      permission: "root",
      kind: "admin",
      ...writes,
      isProposedWithoutUser: true,
      isAfter34: true,
      ...forwarded,
    },
  },
  Auth: {
    AuthEnable: { permission: "handler", kind: "admin", ...writes, ...forwarded },
    AuthDisable: { permission: "handler", kind: "admin", ...writes, ...forwarded },
    AuthStatus: { permission: "handler", kind: "admin", ...reads, isAfter34: true, ...forwarded },
    Authenticate: { permission: "open", kind: "login", ...reads, hasPassword: true },
    UserAdd: { permission: "handler", kind: "admin", ...writes, ...forwarded, hasPassword: true },
    UserGet: { permission: "handler", kind: "admin", ...reads, ...forwarded },
    UserList: { permission: "handler", kind: "admin", ...reads, ...forwarded },
    UserDelete: { permission: "handler", kind: "admin", ...writes, ...forwarded },
    UserChangePassword: { permission: "handler", kind: "admin", ...writes, ...forwarded, hasPassword: true },
    UserGrantRole: { permission: "handler", kind: "admin", ...writes, ...forwarded },
    UserRevokeRole: { permission: "handler", kind: "admin", ...writes, ...forwarded },
    RoleAdd: { permission: "handler", kind: "admin", ...writes, ...forwarded },
    RoleGet: { permission: "handler", kind: "admin", ...reads, ...forwarded },
    RoleList: { permission: "handler", kind: "admin", ...reads, ...forwarded },
    RoleDelete: { permission: "handler", kind: "admin", ...writes, ...forwarded },
    RoleGrantPermission: { permission: "handler", kind: "admin", ...writes, ...forwarded },
    RoleRevokePermission: { permission: "handler", kind: "admin", ...writes, ...forwarded },
  },
  Health: {
    Check: { permission: "open", kind: "health", ...reads, ...forwarded, ...local },
    List: { permission: "open", kind: "health", ...reads, isAfter34: true, ...forwarded, ...local },
    Watch: { permission: "open", kind: "health", ...reads, retry: "never", ...forwarded, ...local },
  },
  Audit: {
    FindChanges: { permission: "root", kind: "admin", ...reads, ...local },
  },
  Inspect: {
    Contents: {
      permission: "root",
      kind: "status",
      ...reads,
      retry: "never",
      allowsLocalLogin: true,
      allowsLearner: true,
      ...local,
      ...forwarded,
    },
    Watched: { permission: "root", kind: "admin", ...reads, ...local },
  },
  Quota: {
    Usage: { permission: "handler", kind: "read", ...reads, ...local },
    Clients: { permission: "root", kind: "admin", ...reads, ...forwarded, ...local },
    QuotaSet: { permission: "root", kind: "admin", ...writes },
    QuotaDelete: { permission: "root", kind: "admin", ...writes },
    QuotaList: { permission: "user", kind: "admin", ...reads, ...local },
    RateLimitSet: { permission: "root", kind: "admin", ...writes, ...forwarded },
    RateLimitDelete: { permission: "root", kind: "admin", ...writes, ...forwarded },
    RateLimitList: { permission: "root", kind: "admin", ...reads, ...forwarded, ...local },
  },
  Replica: {
    Status: { permission: "name", kind: "status", ...reads, ...local, ...forwarded },
    Promote: { permission: "root", kind: "admin", ...writes, ...forwarded },
  },
  Requests: {
    Position: { permission: "open", kind: "health", ...reads, ...forwarded, ...local },
  },
  Witness: {
    Status: { permission: "root", kind: "status", ...reads, allowsLocalLogin: true, ...local, ...forwarded },
    Set: { permission: "root", kind: "admin", ...writes, isProposedWithoutUser: true, ...forwarded },
    Remove: {
      permission: "root",
      kind: "admin",
      ...writes,
      retry: "repeat",
      isProposedWithoutUser: true,
      ...forwarded,
    },
    Forget: { permission: "root", kind: "admin", ...writes, isProposedWithoutUser: true, ...forwarded },
  },
  Election: {
    Campaign: { permission: "handler", kind: "write", ...writes, isComposed: true, isBlocking: true },
    Proclaim: { permission: "handler", kind: "write", ...writes, isComposed: true },
    Leader: { permission: "handler", kind: "read", ...reads, isComposed: true },
    Observe: { permission: "handler", kind: "watch", ...reads, retry: "resume", isComposed: true },
    Resign: { permission: "handler", kind: "write", ...writes, isRelease: true, isComposed: true },
  },
  Lock: {
    Lock: { permission: "handler", kind: "write", ...writes, isComposed: true, isBlocking: true },
    Unlock: { permission: "handler", kind: "write", ...writes, isRelease: true, isComposed: true },
  },
};

const rulesByPath: ReadonlyMap<string, MethodRules> = new Map(
  Object.entries(table).flatMap(([service, rows]) => {
    const prefix = `/${serviceNames[service as ServiceName]}/`;
    return Object.entries<MethodRules>(rows).map(([name, rules]) => [prefix + name, rules] as const);
  }),
);
const strictest: MethodRules = { permission: "root", kind: "admin", ...writes };

/** Returns the rules of the method at a gRPC path. An unknown method requires root and is never retried. */
export function methodRulesOf(path: string): MethodRules {
  return rulesByPath.get(path) ?? strictest;
}

const unaryReads = new Map<string, { decode(message: Uint8Array): { readonly serializable: boolean } }>(
  [services.KV.Range, services.Browse.List, services.Browse.History].map(({ path, request }) => [path, request]),
);

/** Returns whether an encoded request is a unary, serializable read of keys. Throws if such a read is malformed. */
export function isSerializableRead(path: string, message: Uint8Array): boolean {
  return unaryReads.get(path)?.decode(message).serializable === true;
}

/** Returns whether a member needs a quorum to serve an encoded request. A malformed read needs none. */
export function needsQuorum(path: string, message: Uint8Array): boolean {
  try {
    if (path === services.KV.RangeStream.path) return !RangeRequest.decode(message).serializable;
    if (isSerializableRead(path, message)) return false;
    if (path === services.Cluster.MemberList.path) return MemberListRequest.decode(message).linearizable;
    if (path !== services.KV.Txn.path) return methodRulesOf(path).isLocal !== true;

    const { success, failure } = TxnRequest.decode(message);
    return [...success, ...failure].some(({ requestRange }) => requestRange?.serializable !== true);
  } catch {
    return false;
  }
}
