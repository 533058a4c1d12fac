/**
 * The Lease service. Grants and revocations go through the Raft log. Keep-alives and TTL queries are served by the
 * leader; lists are served locally after a linearizable read. For etcd's observed behaviour, see the `lease-*`
 * recordings in `test/src/conformance`.
 */
import {
  EMPTY_BYTES,
  etcdError,
  type LeaseGrantRequest,
  LeaseGrantRequest as LeaseGrantRequestCodec,
  type LeaseGrantResponse,
  type LeaseLeasesResponse,
  type LeaseTimeToLiveRequest,
  type LeaseTimeToLiveResponse,
} from "@etcd-ts/proto";
import type { IsAwaited } from "../../member/index.ts";
import { type LeaseTimeToLive, leaseGrantCostBytes } from "../../member/index.ts";
import { refusalIn } from "./callers.ts";
import { clientWaitOf } from "./client-wait.ts";
import { RenewalStream } from "./renewal-stream.ts";
import { streaming } from "./stream.ts";
import { completed, type Handlers, type Reply, unary, type V3Router } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** Returns the handlers of the Lease service. */
export function leaseHandlers(router: V3Router, member: V3Member): Handlers<"Lease"> {
  const { callers } = router;
  const header = () => member.header(member.store.currentRevision);
  return {
    LeaseGrant: unary((request, reply, call) => grant(member, { request, isAwaited: clientWaitOf(call) }, reply)),
    LeaseRevoke: unary((_request, reply, call) => {
      member.propose("leaseRevoke", call.message, completed(member, reply), {
        by: callers.of(call),
        isAwaited: clientWaitOf(call),
      });
    }),
    LeaseTimeToLive: unary((request, reply, call) => {
      const judged = judging<LeaseTimeToLiveResponse>(reply, ({ keys }) => {
        for (const key of keys) callers.mustRead(call, { key, rangeEnd: EMPTY_BYTES });
      });
      timeToLive(member, request, judged);
    }),
    LeaseLeases: unary((_request, reply, call) => {
      const judged = judging<LeaseLeasesResponse>(reply, ({ leases }) => {
        for (const { id } of callers.isEnabled ? leases : []) callers.mustReadLease(call, id);
      });
      list(member, judged);
    }),
    LeaseKeepAlive: streaming((call) => {
      const renew = (id: bigint) => {
        const refusal = callers.isEnabled ? refusalIn(() => callers.mustUseLease(call, id)) : undefined;
        return refusal === undefined ? member.cluster.leases.renew(id) : Promise.resolve(refusal);
      };
      return new RenewalStream(call, { renew, header });
    }),
  };
}

/**
 * Wraps `reply` so that `judge` first checks the caller's permission for the content of the response. If `judge` throws, its error
 * is sent instead.
 */
function judging<Response>(reply: Reply<Response>, judge: (response: Response) => void): Reply<Response> {
  return (error, response) => {
    const refusal = error ?? (response === undefined ? undefined : refusalIn(() => judge(response)));
    if (refusal === undefined) reply(undefined, response);
    else reply(refusal);
  };
}

function grant(
  member: V3Member,
  { request, isAwaited }: { request: LeaseGrantRequest; isAwaited: IsAwaited },
  reply: Reply<LeaseGrantResponse>,
): void {
  if (!member.admits(leaseGrantCostBytes(request))) return reply(etcdError("noSpace"));
  const id = request.id === 0n ? member.chooseLeaseId() : request.id;
  const raw = LeaseGrantRequestCodec.encode({ ...request, id });
  member.propose("leaseGrant", raw, completed(member, reply), { isAwaited });
}

function timeToLive(member: V3Member, request: LeaseTimeToLiveRequest, reply: Reply<LeaseTimeToLiveResponse>): void {
  // No linearizable read is needed on this member, because the leader responds only after confirming its quorum.
  member.cluster.leases.timeToLive(request.id, { keys: request.keys }).then((lease) => {
    if (lease instanceof Error) reply(lease);
    else replyTimeToLive(member, { id: request.id, lease }, reply);
  }, reply);
}

function replyTimeToLive(
  member: V3Member,
  { id, lease }: { id: bigint; lease: LeaseTimeToLive | undefined },
  reply: Reply<LeaseTimeToLiveResponse>,
): void {
  const header = member.header(member.store.currentRevision);
  if (lease === undefined) return reply(undefined, { header, id, ttl: -1, grantedTtl: 0, keys: [] });
  reply(undefined, { header, id, ttl: lease.ttl, grantedTtl: lease.grantedTtl, keys: lease.keys });
}

function list(member: V3Member, reply: Reply<LeaseLeasesResponse>): void {
  member.linearizableRead((error) => {
    if (error !== undefined) return reply(error);
    const leases = member.lessor.leases().map((id) => ({ id }));
    reply(undefined, { header: member.header(member.store.currentRevision), leases });
  });
}
