/**
 * The Lease service. Grants and revocations go through the Raft log. Keep-alives and TTL queries are served by the
 * leader; lists are served locally after a linearizable read. For etcd's observed behaviour, see the `lease-*`
 * recordings in `test/src/compatibility/conformance`.
 */
import {
  emptyBytes,
  type LeaseGrantRequest,
  LeaseGrantRequest as LeaseGrantRequestCodec,
  type LeaseGrantResponse,
  type LeaseLeasesResponse,
  type LeaseRevokeResponse,
  type LeaseTimeToLiveRequest,
  type LeaseTimeToLiveResponse,
} from "@etcd-ts/proto";
import type { UnaryCall } from "@etcd-ts/wire";
import { type LeaseTimeToLive, leaseGrantCostBytes } from "../../member/index.ts";
import { refusalIn } from "./callers.ts";
import { clientWaitOf } from "./client-wait.ts";
import { proposeAsCaller } from "./propose-as-caller.ts";
import { RenewalStream } from "./renewal-stream.ts";
import { failWrite, mustFit, nameOf } from "./requests.ts";
import { streaming } from "./stream.ts";
import { completed, type Handlers, type Reply, unary, type V3Router } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** Returns the handlers of the Lease service. */
export function leaseHandlers(router: V3Router, member: V3Member): Handlers<"Lease"> {
  const { callers } = router;
  const header = () => member.header(member.store.currentRevision);
  return {
    LeaseGrant: unary((request, reply, call) => grant({ router, member, call }, request, reply)),
    LeaseRevoke: unary((_request, reply, call) => {
      const name = nameOf(member, call, "leaseRevoke");
      proposeAsCaller("leaseRevoke", { router, member, call, name, done: writeDone({ router, member, call }, reply) });
    }),
    LeaseTimeToLive: unary((request, reply, call) => {
      const judged = judging<LeaseTimeToLiveResponse>(reply, ({ keys }) => {
        for (const key of keys) callers.mustRead(call, { key, rangeEnd: emptyBytes });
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
 * Wraps `reply` so that `judge` first checks the caller's permission for the content of the response. If `judge`
 * throws, its error is sent instead.
 */
function judging<Response>(reply: Reply<Response>, judge: (response: Response) => void): Reply<Response> {
  return (error, response) => {
    const refusal = error ?? (response === undefined ? undefined : refusalIn(() => judge(response)));
    if (refusal === undefined) reply(undefined, response);
    else reply(refusal);
  };
}

interface LeaseCall {
  readonly router: V3Router;
  readonly member: V3Member;
  readonly call: UnaryCall;
}

function grant(parts: LeaseCall, request: LeaseGrantRequest, reply: Reply<LeaseGrantResponse>): void {
  const { router, member, call } = parts;
  const name = nameOf(member, call, "leaseGrant");
  mustFit(member, leaseGrantCostBytes(request), name);

  const id = request.id === 0n ? member.chooseLeaseId() : request.id;
  const raw = LeaseGrantRequestCodec.encode({ id, ttl: Math.max(request.ttl, member.lessor.minTtl) });

  // Applying a grant needs no user, but the result of a request with an ID goes only to the user who made it.
  const by = name === undefined ? undefined : router.callers.of(call);
  member.propose("leaseGrant", raw, writeDone(parts, reply), { by, isAwaited: clientWaitOf(call), name });
}

/** Returns the callback of a proposal, which responds to the call. */
function writeDone<Response extends LeaseRevokeResponse>(
  { router, member, call }: LeaseCall,
  reply: Reply<Response>,
): Reply<Response> {
  const succeed = completed(member, reply);
  return (error, response) => (response === undefined ? failWrite(router, call, error) : succeed(undefined, response));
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
