// The table of all error messages. Clients in every language match on these messages, so each is byte-exact and checked
// against a golden file. The gRPC code is the one that a client sees on the wire.
//
// Two rows differ from the codes that etcd declares: its server drops the status and sends Unknown for
// `memberNotEnoughStarted` (recorded) and `requestTooManyRequests`. The Lock and Election services drop the status of
// every error: there, send `etcdError(code, { grpc: grpcCodes.unknown })`.
import { type GrpcCode, gatewayStatusOf, grpcCodes } from "./grpc-codes.ts";

/** An error's gRPC code and message, and its HTTP status at the JSON gateway of etcd 3.7. */
export interface WireError {
  readonly grpc: GrpcCode;
  readonly http: number;
  readonly text: string;
}

function row(grpc: GrpcCode, text: string): WireError {
  return { grpc, http: gatewayStatusOf(grpc), text };
}

/** All etcd errors, indexed by `EtcdErrorCode`. */
export const wireErrors = {
  // Statuses of the v3 API.
  emptyKey: row(grpcCodes.invalidArgument, "etcdserver: key is not provided"),
  keyNotFound: row(grpcCodes.invalidArgument, "etcdserver: key not found"),
  valueProvided: row(grpcCodes.invalidArgument, "etcdserver: value is provided"),
  leaseProvided: row(grpcCodes.invalidArgument, "etcdserver: lease is provided"),
  tooManyOps: row(grpcCodes.invalidArgument, "etcdserver: too many operations in txn request"),
  duplicateKey: row(grpcCodes.invalidArgument, "etcdserver: duplicate key given in txn request"),
  invalidClientApiVersion: row(grpcCodes.invalidArgument, "etcdserver: invalid client api version"),
  invalidSortOption: row(grpcCodes.invalidArgument, "etcdserver: invalid sort option"),
  invalidComparison: row(
    grpcCodes.invalidArgument,
    "etcdserver: a comparison would be ignored: give it a known result, and the target that belongs to its operand",
  ),
  compacted: row(grpcCodes.outOfRange, "etcdserver: mvcc: required revision has been compacted"),
  futureRevision: row(grpcCodes.outOfRange, "etcdserver: mvcc: required revision is a future revision"),
  noSpace: row(grpcCodes.resourceExhausted, "etcdserver: mvcc: database space exceeded"),
  memoryLimit: row(
    grpcCodes.resourceExhausted,
    "etcdserver: memory limit reached; retry later, request less data at once, or raise --memory-limit",
  ),

  leaseNotFound: row(grpcCodes.notFound, "etcdserver: requested lease not found"),
  leaseExist: row(grpcCodes.failedPrecondition, "etcdserver: lease already exists"),
  leaseTtlTooLarge: row(grpcCodes.outOfRange, "etcdserver: too large lease TTL"),

  watchCanceled: row(grpcCodes.canceled, "etcdserver: watch canceled"),

  memberExist: row(grpcCodes.failedPrecondition, "etcdserver: member ID already exist"),
  peerUrlExist: row(grpcCodes.failedPrecondition, "etcdserver: Peer URLs already exists"),
  memberNotEnoughStarted: row(
    grpcCodes.unknown,
    "etcdserver: re-configuration failed due to not enough started members",
  ),
  memberBadUrls: row(grpcCodes.invalidArgument, "etcdserver: given member URLs are invalid"),
  memberNotFound: row(grpcCodes.notFound, "etcdserver: member not found"),
  memberNotLearner: row(grpcCodes.failedPrecondition, "etcdserver: can only promote a learner member"),
  learnerNotReady: row(
    grpcCodes.failedPrecondition,
    "etcdserver: can only promote a learner member which is in sync with leader",
  ),
  tooManyLearners: row(grpcCodes.failedPrecondition, "etcdserver: too many learner members in cluster"),
  clusterIdMismatch: row(grpcCodes.failedPrecondition, "etcdserver: cluster ID mismatch"),

  requestTooLarge: row(grpcCodes.invalidArgument, "etcdserver: request is too large"),
  requestTooManyRequests: row(grpcCodes.unknown, "etcdserver: too many requests"),

  rootUserNotExist: row(grpcCodes.failedPrecondition, "etcdserver: root user does not exist"),
  rootRoleNotExist: row(grpcCodes.failedPrecondition, "etcdserver: root user does not have root role"),
  userAlreadyExist: row(grpcCodes.failedPrecondition, "etcdserver: user name already exists"),
  userEmpty: row(grpcCodes.invalidArgument, "etcdserver: user name is empty"),
  userNotFound: row(grpcCodes.failedPrecondition, "etcdserver: user name not found"),
  roleAlreadyExist: row(grpcCodes.failedPrecondition, "etcdserver: role name already exists"),
  roleNotFound: row(grpcCodes.failedPrecondition, "etcdserver: role name not found"),
  roleEmpty: row(grpcCodes.invalidArgument, "etcdserver: role name is empty"),
  authFailed: row(grpcCodes.invalidArgument, "etcdserver: authentication failed, invalid user ID or password"),
  permissionNotGiven: row(grpcCodes.invalidArgument, "etcdserver: permission not given"),
  permissionDenied: row(grpcCodes.permissionDenied, "etcdserver: permission denied"),
  roleNotGranted: row(grpcCodes.failedPrecondition, "etcdserver: role is not granted to the user"),
  permissionNotGranted: row(grpcCodes.failedPrecondition, "etcdserver: permission is not granted to the role"),
  authNotEnabled: row(grpcCodes.failedPrecondition, "etcdserver: authentication is not enabled"),
  invalidAuthToken: row(grpcCodes.unauthenticated, "etcdserver: invalid auth token"),
  invalidAuthMgmt: row(grpcCodes.invalidArgument, "etcdserver: invalid auth management"),
  authOldRevision: row(grpcCodes.invalidArgument, "etcdserver: revision of auth store is old"),

  noLeader: row(grpcCodes.unavailable, "etcdserver: no leader"),
  notLeader: row(grpcCodes.failedPrecondition, "etcdserver: not leader"),
  leaderChanged: row(grpcCodes.unavailable, "etcdserver: leader changed"),
  notCapable: row(grpcCodes.failedPrecondition, "etcdserver: not capable"),
  stopped: row(grpcCodes.unavailable, "etcdserver: server stopped"),
  timeout: row(grpcCodes.unavailable, "etcdserver: request timed out"),
  timeoutDueToLeaderFail: row(
    grpcCodes.unavailable,
    "etcdserver: request timed out, possibly due to previous leader failure",
  ),
  timeoutDueToConnectionLost: row(
    grpcCodes.unavailable,
    "etcdserver: request timed out, possibly due to connection lost",
  ),
  timeoutWaitAppliedIndex: row(
    grpcCodes.unavailable,
    "etcdserver: request timed out, waiting for the applied index took too long",
  ),
  unhealthy: row(grpcCodes.unavailable, "etcdserver: unhealthy cluster"),
  corrupt: row(grpcCodes.dataLoss, "etcdserver: corrupt cluster"),
  notSupportedForLearner: row(grpcCodes.failedPrecondition, "etcdserver: rpc not supported for learner"),
  readOnlyReplica: row(
    grpcCodes.failedPrecondition,
    "etcdserver: the cluster is a read-only replica; write to the primary, or run `etcdctl replica promote`",
  ),
  replicaLoading: row(grpcCodes.unavailable, "etcdserver: the replica has no data yet; see `etcdctl replica status`"),
  replicaBehind: row(grpcCodes.failedPrecondition, "etcdserver: the replica may not have everything in the archive"),
  notReplica: row(grpcCodes.failedPrecondition, "etcdserver: the cluster is not a replica"),
  lastVoter: row(grpcCodes.failedPrecondition, "etcdserver: cannot remove the last voting member"),
  invalidRevisionBump: row(grpcCodes.invalidArgument, "etcdserver: the revision bump is negative or too large"),
  witnessRefused: row(grpcCodes.failedPrecondition, "etcdserver: cannot change the witness"),
  writesPaused: row(grpcCodes.unavailable, "etcdserver: writes are paused"),
  badLeaderTransferee: row(grpcCodes.failedPrecondition, "etcdserver: bad leader transferee"),

  wrongDowngradeVersionFormat: row(grpcCodes.invalidArgument, "etcdserver: wrong downgrade target version format"),
  invalidDowngradeTargetVersion: row(grpcCodes.invalidArgument, "etcdserver: invalid downgrade target version"),
  clusterVersionUnavailable: row(
    grpcCodes.failedPrecondition,
    "etcdserver: cluster version not found during downgrade",
  ),
  downgradeInProcess: row(grpcCodes.failedPrecondition, "etcdserver: cluster has a downgrade job in progress"),
  noInflightDowngrade: row(grpcCodes.failedPrecondition, "etcdserver: no inflight downgrade job"),

  canceled: row(grpcCodes.canceled, "etcdserver: request canceled"),
  deadlineExceeded: row(grpcCodes.deadlineExceeded, "etcdserver: context deadline exceeded"),
  // Returned by gRPC itself on cancellation or an expired deadline.
  contextCanceled: row(grpcCodes.canceled, "context canceled"),
  contextDeadlineExceeded: row(grpcCodes.deadlineExceeded, "context deadline exceeded"),
  // Returned by gRPC itself, which appends the actual and maximum sizes.
  queueBlocked: row(
    grpcCodes.failedPrecondition,
    "etcdserver: choose a name for the lock or election that no other keys start with; it is blocked by the key",
  ),
  appliedAnswerTooLarge: row(
    grpcCodes.resourceExhausted,
    "grpc: trying to send message larger than max; the request was applied",
  ),
  answerTooLarge: row(grpcCodes.resourceExhausted, "grpc: trying to send message larger than max"),

  patternDoubleStar: row(
    grpcCodes.invalidArgument,
    "etcdserver: a pattern cannot have **: write one * for each segment, or read the whole prefix",
  ),
  patternTooLong: row(grpcCodes.invalidArgument, "etcdserver: pattern and delimiter are longer than 1024 bytes"),

  // RangeStream rejects options that cannot be applied page by page.
  rangeStreamSort: row(grpcCodes.unimplemented, "RangeStream does not support custom sort orders"),
  rangeStreamFilter: row(grpcCodes.unimplemented, "RangeStream does not support revision filters"),

  // Errors without a status of their own, which gRPC sends as Unknown.
  timeoutLeaderTransfer: row(grpcCodes.unknown, "etcdserver: request timed out, leader transfer took too long"),
  unknownMethod: row(grpcCodes.unknown, "etcdserver: unknown method"),
  electionNotLeader: row(grpcCodes.unknown, "election: not leader"),
  electionNoLeader: row(grpcCodes.unknown, "election: no leader"),
  missingLeaderKey: row(grpcCodes.unknown, '"leader" field must be provided'),
  mutexLocked: row(grpcCodes.unknown, "mutex: Locked by another session"),
  mutexSessionExpired: row(grpcCodes.unknown, "mutex: session is expired"),
  mutexLockReleased: row(grpcCodes.unknown, "mutex: lock has already been released"),
  lostWatcher: row(grpcCodes.unknown, "lost watcher waiting for delete"),

  // Reasons for canceling a watch. They are sent in `cancel_reason`, not in a status.
  watcherEmptyRange: row(grpcCodes.unknown, "mvcc: watcher range is empty"),
  watcherDuplicateId: row(grpcCodes.unknown, "mvcc: duplicate watch ID provided on the WatchStream"),
  watcherNotExist: row(grpcCodes.unknown, "mvcc: watcher does not exist"),

  // Errors of the auth store. Clients see `noPasswordUser`, but get the others only from maintenance RPCs before 3.6.
  // All of these errors appear in logs.
  noPasswordUser: row(grpcCodes.unknown, "auth: authentication failed, password was given for no password user"),
  passwordTooLong: row(grpcCodes.unknown, "bcrypt: password length exceeds 72 bytes"),
  authStoreUserEmpty: row(grpcCodes.unknown, "auth: user name is empty"),
  authStorePermissionDenied: row(grpcCodes.unknown, "auth: permission denied"),
  authStoreInvalidToken: row(grpcCodes.unknown, "auth: invalid auth token"),
  authStoreOldRevision: row(grpcCodes.unknown, "auth: revision in header is old"),
  invalidAuthOptions: row(grpcCodes.unknown, "auth: invalid auth options"),
  invalidAuthMethod: row(grpcCodes.unknown, "auth: invalid auth signature method"),
  authMissingKey: row(grpcCodes.unknown, "auth: missing key data"),
  authKeyMismatch: row(grpcCodes.unknown, "auth: public and private keys don't match"),
  authVerifyOnly: row(grpcCodes.unknown, "auth: token signing attempted with verify-only key"),

  // Membership errors, returned by the peer HTTP endpoints.
  membershipIdRemoved: row(grpcCodes.unknown, "membership: ID removed"),
  membershipIdExists: row(grpcCodes.unknown, "membership: ID exists"),
  membershipIdNotFound: row(grpcCodes.unknown, "membership: ID not found"),
  membershipPeerUrlExists: row(grpcCodes.unknown, "membership: peerURL exists"),
  membershipNotLearner: row(grpcCodes.unknown, "membership: can only promote a learner member"),
  membershipTooManyLearners: row(grpcCodes.unknown, "membership: too many learner members in cluster"),

  // Errors of lease requests forwarded between members.
  leaseStoreNotFound: row(grpcCodes.unknown, "lease not found"),
  leaseStoreNotPrimary: row(grpcCodes.unknown, "not a primary lessor"),
  leaseHttpTimeout: row(grpcCodes.unknown, "waiting for node to catch up its applied index has timed out"),

  // Errors of etcd-ts's own features. Details follow the text, after a colon.
  quotaExceeded: row(grpcCodes.resourceExhausted, "etcdserver: quota exceeded"),
  quotaNotFound: row(grpcCodes.notFound, "etcdserver: no quota is set for this prefix"),
  rateLimitNotFound: row(grpcCodes.notFound, "etcdserver: no rate limit has this name"),
  invalidLimit: row(grpcCodes.invalidArgument, "etcdserver: invalid argument"),

  // Errors of writes that carry a request ID.
  requestIdInvalid: row(grpcCodes.invalidArgument, "etcdserver: invalid request ID"),
  requestIdReused: row(grpcCodes.invalidArgument, "etcdserver: request ID was used for another request"),
  requestIdTooOld: row(grpcCodes.failedPrecondition, "etcdserver: request position is too old"),
  requestIdUnsupported: row(grpcCodes.failedPrecondition, "etcdserver: the cluster does not support request IDs"),
  requestResultLost: row(
    grpcCodes.alreadyExists,
    "etcdserver: request was processed, but its result is no longer available",
  ),

  // Raised by the client library, and passed on by the gRPC proxy as the reason of a canceled watch.
  historyChanged: row(grpcCodes.failedPrecondition, "etcdclient: the cluster was restored or replaced"),

  // Transport-level errors, whose messages do not depend on server state.
  healthUnknownService: row(grpcCodes.notFound, "unknown service"),
} as const satisfies Record<string, WireError>;

/** The name of an error in `wireErrors`. */
export type EtcdErrorCode = keyof typeof wireErrors;

/** The message with which a member refuses requests while its audit log fails. The status is `Unavailable`. */
export const auditRefusalText = "etcdserver: request refused because this member cannot write its audit log";
