/** Adds a member's rate limiter and client statistics to the admission checks of its requests. */

import type { quotapb } from "@etcd-ts/proto";
import { PutRequest, services, TxnRequest } from "@etcd-ts/proto";
import type { ClientRequest, MemberCore } from "../../member/index.ts";
import { rootName } from "../../state/auth/index.ts";
import type { MvccStore } from "../../state/mvcc/index.ts";
import { ClientStats } from "./client-stats.ts";
import { RateLimiter } from "./rate-limiter.ts";
import type { WaitQueue } from "./wait-queue.ts";

/**
 * The operations that the APIs need beyond `Admission`: watches outlive their requests, and `top` reads the statistics.
 */
export interface ClientTraffic extends Pick<RateLimiter, "watches" | "refusalOfWatch"> {
  /** Returns the busiest clients of this member, and the time that their counts cover. */
  report(): { windowMs: number; clients: quotapb.ClientActivity[] };
}

/** Adds the rate limiter and the client statistics to the member's admission. Delayed requests wait in `queue`. */
export function trackTraffic({ local, requests }: MemberCore, queue: WaitQueue): ClientTraffic {
  const { quotas, auth, store } = local.state;
  const { clock, metrics } = local.ports;
  const { admission } = requests;

  // Also match the name `root` directly, because the v2 API has its own root user, which the v3 auth store does not
  // know.
  const isRoot = (user: string) => user === rootName || auth.store.permissionsOf(user)?.isRoot === true;
  const limiter = new RateLimiter({
    rules: quotas,
    clock,
    metrics,
    queue,
    isRoot,
    rewrittenBytesOf: (request) => rewrittenBytesOf(request, store),
  });
  const stats = new ClientStats(clock);
  admission.addCheck(limiter.check);
  admission.addObserver(limiter.observe);
  admission.addObserver(stats.observe);
  admission.addLateBytesObserver(limiter.chargeBytes);
  admission.addLateBytesObserver(stats.countReadBytes);
  return {
    watches: limiter.watches,
    refusalOfWatch: (client) => limiter.refusalOfWatch(client),
    report: () => stats.report(limiter.watches.all()),
  };
}

/**
 * Returns the size of the values that a successful request has written again with `ignore_value`. Both branches of a
 * transaction count.
 */
function rewrittenBytesOf({ method, message }: ClientRequest, store: MvccStore): number {
  const ofPut = ({ key, ignoreValue }: PutRequest): number => (ignoreValue ? (store.get(key)?.length ?? 0) : 0);
  const ofTxn = ({ success, failure }: TxnRequest): number =>
    [...success, ...failure].reduce(
      (sum, { requestPut, requestTxn }) => sum + (requestPut ? ofPut(requestPut) : requestTxn ? ofTxn(requestTxn) : 0),
      0,
    );
  if (method === services.KV.Put.path) return ofPut(PutRequest.decode(message!));
  return method === services.KV.Txn.path ? ofTxn(TxnRequest.decode(message!)) : 0;
}
