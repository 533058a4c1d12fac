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
  type LeaseRevokeResponse,
} from "@etcd-ts/proto";
import type { UnaryCall } from "@etcd-ts/wire";
import { leaseGrantCostBytes } from "../../member/index.ts";
import { refusalIn } from "./callers.ts";
import { clientWaitOf } from "./client-wait.ts";
import { caughtUp } from "./log-in.ts";
import { proposeAsCaller } from "./propose-as-caller.ts";
import { RenewalStream } from "./renewal-stream.ts";
import { failWrite, mustFit, nameOf } from "./requests.ts";
import { streaming } from "./stream.ts";
import { answering, completed, type Handlers, orThrow, type Reply, unary, type V3Router } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** Returns the handlers of the Lease service. */
export function leaseHandlers(router: V3Router, member: V3Member): Handlers<"Lease"> {
  const { callers } = router;
  const header = () => member.currentHeader();
  return {
    LeaseGrant: unary((request, reply, call) => grant({ router, member, call }, request, reply)),
    LeaseRevoke: unary((_request, reply, call) => {
      const name = nameOf(member, call, "leaseRevoke");
      proposeAsCaller("leaseRevoke", { router, member, call, name, done: writeDone({ router, member, call }, reply) });
    }),
    LeaseTimeToLive: answering(async ({ id, keys: wantsKeys }, call) => {
      const lease = orThrow(await member.cluster.leases.timeToLive(id, { keys: wantsKeys }));
      const { ttl, grantedTtl, keys } = lease ?? { ttl: -1, grantedTtl: 0, keys: [] };
      for (const key of keys) callers.mustRead(call, { key, rangeEnd: emptyBytes });
      return { header: header(), id, ttl, grantedTtl, keys };
    }),
    LeaseLeases: answering(async (_request, call) => {
      await caughtUp(member);
      const ids = member.lessor.leases();
      for (const id of callers.isEnabled ? ids : []) callers.mustReadLease(call, id);
      return { header: header(), leases: ids.map((id) => ({ id })) };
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
