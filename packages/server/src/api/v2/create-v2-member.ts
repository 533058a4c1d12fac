/** Adapts a member to `V2Member`, the interface that the v2 and 0.x HTTP APIs use. */
import { EtcdError, type EtcdErrorCode, etcdError, type Request } from "@etcd-ts/proto";
import type { FullMember } from "../../features/index.ts";
import type { ChangeOutcome, IsAwaited, RequestDone } from "../../member/index.ts";
import type { PeerStats } from "../../peer/index.ts";
import type { Clock } from "../../ports/index.ts";
import { type V2Result, v2Methods } from "../../state/v2/index.ts";
import type { MembershipOutcome, V2Member } from "./v2-member.ts";

/** The dependencies of `createV2Member`: a clock, and the peer statistics. */
export interface V2MemberParts {
  readonly clock: Clock;
  readonly stats: PeerStats | undefined;
  /** Whether a release is emulated with its faults. */
  readonly isExact?: boolean;
}

/** Estimated number of bytes that a v2 node occupies in the backend in addition to its path and value. */
const nodeOverheadBytes = 256;
const noAppends = { sendAppendRequestCount: 0, recvAppendRequestCount: 0 };

/**
 * Adapts a member to the `V2Member` interface. The adapter's only state is its creation time, which clients see as the
 * member's start time.
 */
export function createV2Member(member: FullMember, { clock, stats, isExact }: V2MemberParts): V2Member {
  const startTimeMs = clock.wallMs();
  const { v2, membership } = member;
  const outcomeOf = (id: bigint, outcome: ChangeOutcome) =>
    outcome instanceof Error ? refusalOf(outcome, { member, id }) : "done";
  return {
    id: member.memberId,
    clusterId: member.clusterId,
    index: () => v2.index,
    raftIndex: () => member.raftStatus().commit,
    raftTerm: () => member.term,
    nowMs: () => clock.wallMs(),
    propose: (request, isAwaited) => propose(member, request, isAwaited),
    read: (options) => v2.read(options),
    listings: { ...member.overload, isLarge: (options) => v2.isLargeRead(options) },
    peek: (path) => v2.peek(path),
    watch: (options) => v2.watch({ ...options, followsHistory: isExact !== true }),
    members: () => membership.members,
    leaderId: () => (member.leaderId === 0n ? undefined : member.leaderId),
    addMember: async (peerUrls) => {
      const outcome = await member.cluster.changes.add({ peerUrls, isLearner: false });
      return outcome instanceof Error ? refusalOf(outcome, { member, id: 0n }) : outcome.member;
    },
    removeMember: async (id) => outcomeOf(id, await member.cluster.changes.remove(id)),
    updateMember: async (id, peerUrls) => outcomeOf(id, await member.cluster.changes.update(id, peerUrls)),
    storeStats: () => v2.stats,
    keysSnapshot: () => member.stateReader.keys(),
    selfStats: () => ({
      isLeader: member.isLeader,
      startTimeMs,
      leaderStartTimeMs: member.leader.sinceMs,
      ...(stats?.appends ?? noAppends),
    }),
    followerStats: () => (member.isLeader ? (stats?.followers ?? []) : undefined),
  };
}

/**
 * Proposes a request, or rejects with `noSpace` if the store is full. A delete frees space, so it is always proposed.
 */
function propose(member: FullMember, request: Request, isAwaited: IsAwaited | undefined): Promise<V2Result> {
  const { method, path, val } = request;
  const grows = method === v2Methods.put || method === v2Methods.post || method === v2Methods.compareAndSwap;
  const costBytes = grows ? nodeOverheadBytes + path.length + val.length : 0;
  if (!member.admits(costBytes)) return Promise.reject(etcdError("noSpace"));
  return new Promise((resolve, reject) => {
    const done: RequestDone<"v2"> = (error, result) => {
      if (error === undefined) return resolve(result ?? {});
      // A timeout while waiting for a leader is reported as an ordinary timeout; only v3 distinguishes the two.
      const isTimeout = error instanceof EtcdError && error.code === "contextDeadlineExceeded";
      reject(isTimeout ? etcdError("timeout") : error);
    };
    member.proposeV2(request, done, isAwaited);
  });
}

const refusals: Partial<Record<EtcdErrorCode, Exclude<MembershipOutcome, "done">>> = {
  memberExist: "idExists",
  peerUrlExist: "peerUrlExists",
  memberNotFound: "notFound",
};

/**
 * Converts the error of a membership change to a `MembershipOutcome`. Throws if the error has no corresponding outcome.
 */
function refusalOf(
  error: Error,
  { member, id }: { member: FullMember; id: bigint },
): Exclude<MembershipOutcome, "done"> {
  const known = error instanceof EtcdError ? refusals[error.code] : undefined;
  if (known === undefined) throw error instanceof EtcdError ? error : etcdError("stopped");
  return known === "notFound" && member.membership.isRemoved(id) ? "removed" : known;
}
