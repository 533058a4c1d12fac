/** The Quota service, an extension to etcd's API: usage reports, client statistics, prefix quotas and rate limits. */
import { EtcdError, etcdError, keysBelow, quotapb } from "@etcd-ts/proto";
import type { UnaryCall } from "@etcd-ts/wire";
import { byName } from "../../lib/by-name.ts";
import { encodeExtension } from "../../state/apply/index.ts";
import { canonicalLimitName, checkQuotaChange, entryKindOf, newLimitName } from "../../state/quota/index.ts";
import { refusalIn } from "./callers.ts";
import { clientWaitOf } from "./client-wait.ts";
import { guard } from "./fail-call.ts";
import { type Handlers, type Reply, unary, type V3Router } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

const usageDepthMax = 64;
const usageRowsMax = 10_000;

/** Returns the handlers of the Quota service. */
export function quotaHandlers(router: V3Router, member: V3Member): Handlers<"Quota"> {
  const { quotas } = member.state;
  const header = () => member.currentHeader();
  const change = (call: UnaryCall, asked: Partial<quotapb.QuotaChange>, done: Reply<never>) =>
    propose(member, { change: quotapb.QuotaChange.create(asked), call, router }, done);
  const whenCurrent = (call: UnaryCall, reply: Reply<never>, run: () => void) => {
    // Without a leader, serve the local state: nothing newer is available, and an operator may need it most then.
    if (member.leaderId === 0n) run();
    else member.linearizableRead((error) => (error === undefined ? guard(router, call, run) : reply(error)));
  };
  return {
    Usage: unary((request, reply, call) =>
      whenCurrent(call, reply, () => reportUsage(member, { request, call, router }, reply)),
    ),
    Clients: unary((_request, reply) => reply(undefined, { header: header(), ...member.traffic.report() })),
    QuotaSet: unary((setQuota, reply, call) =>
      change(call, { setQuota }, (error) =>
        reply(error, { header: header(), quotas: [quotas.prefixes.get(setQuota.prefix) ?? setQuota] }),
      ),
    ),
    QuotaDelete: unary((deleteQuota, reply, call) =>
      change(call, { deleteQuota }, (error) => reply(error, { header: header() })),
    ),
    QuotaList: unary((_request, reply, call) =>
      whenCurrent(call, reply, () =>
        reply(undefined, { header: header(), quotas: readableQuotas(member, { call, router }) }),
      ),
    ),
    RateLimitSet: unary((request, reply, call) => {
      const setRateLimit = { ...request, name: newLimitName(request.name) };
      change(call, { setRateLimit }, (error) => reply(error, { header: header(), limits: [setRateLimit] }));
    }),
    RateLimitDelete: unary(({ name }, reply, call) =>
      change(call, { deleteRateLimit: { name: canonicalLimitName(name) } }, (error) =>
        reply(error, { header: header() }),
      ),
    ),
    RateLimitList: unary((_request, reply, call) =>
      whenCurrent(call, reply, () => {
        const limits = [...quotas.rateLimits.values()].sort(byName);
        reply(undefined, { header: header(), limits });
      }),
    ),
  };
}

interface QuotaCall {
  readonly router: V3Router;
  readonly call: UnaryCall;
}

/**
 * Returns the prefix quotas whose whole prefix the caller may read. Their usage reveals nothing that the caller could
 * not count.
 */
function readableQuotas(member: V3Member, { call, router }: QuotaCall): quotapb.PrefixQuota[] {
  return member.state.quotas.prefixes.list().filter(({ prefix }) => {
    const refusal = refusalIn(() => router.callers.mustRead(call, keysBelow(prefix)));
    // Rethrow errors other than `permissionDenied`: an outdated token must make the client log in again, not hide the
    // quotas.
    if (refusal !== undefined && !(refusal instanceof EtcdError && refusal.code === "permissionDenied")) throw refusal;
    return refusal === undefined;
  });
}

function propose(
  member: V3Member,
  { change, call, router }: QuotaCall & { readonly change: quotapb.QuotaChange },
  done: Reply<never>,
): void {
  checkQuotaChange(change);
  const isDeletion = change.deleteQuota !== undefined || change.deleteRateLimit !== undefined;
  const kind = entryKindOf(change);
  // Allow a deletion even if a member does not support quotas, because an operator must delete all quotas to add such a
  // member.
  const refusal = isDeletion && !member.state.quotas.isEmpty ? undefined : member.refusalOfExtension(kind);
  if (refusal !== undefined) throw refusal;
  const raw = encodeExtension(kind, quotapb.QuotaChange.encode(change));
  member.propose("extension", raw, (error) => done(error), {
    by: router.callers.of(call),
    isAwaited: clientWaitOf(call),
  });
}

function reportUsage(
  member: V3Member,
  { request, call, router }: QuotaCall & { readonly request: quotapb.UsageRequest },
  reply: Reply<quotapb.UsageResponse>,
): void {
  const { prefix, depth, separator, limit } = request;
  if (separator.length > 1) throw etcdError("invalidLimit", { detail: "the separator must be one byte" });
  router.callers.mustRead(call, keysBelow(prefix));
  const header = member.currentHeader();
  const bounded = { depth: Math.min(depth, usageDepthMax), limit: Math.min(limit, usageRowsMax) || undefined };
  member.local.prefixUsage
    .scan({ prefix, ...bounded, separator: separator[0], isWanted: () => !call.cancelled })
    .then((report) => reply(undefined, { header, ...report }), reply);
}
