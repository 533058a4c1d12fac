/**
 * The Lock service. A lock is a queue of keys (`KeyQueue`), held by the owner of the first key. The revision in the
 * response header is a fencing token: it increases with each new holder.
 */
import { DeleteRangeRequest, etcdError, services, type v3lockpb } from "@etcd-ts/proto";
import type { Caller } from "./caller.ts";
import { KeyQueue, type QueueParts } from "./key-queue.ts";
import { forCaller } from "./serve-for-caller.ts";
import type { Handlers } from "./unary.ts";

/** Returns the handlers of the Lock service. */
export function lockHandlers(parts: QueueParts): Handlers<"Lock"> {
  return {
    Lock: forCaller((request, caller) => lock(parts, request, caller)),
    Unlock: forCaller(async ({ key }, caller) => {
      const { header } = await parts.calls.call(services.KV.DeleteRange, DeleteRangeRequest.create({ key }), caller);
      return { header };
    }),
  };
}

async function lock(parts: QueueParts, request: v3lockpb.LockRequest, caller: Caller): Promise<v3lockpb.LockResponse> {
  const queue = new KeyQueue(parts, { caller, name: request.name });
  const place = await queue.enter(request.lease, new Uint8Array(0));
  try {
    const header = await queue.waitForTurn(place);
    if (header === undefined) throw etcdError("mutexSessionExpired");
    return { header, key: place.key };
  } catch (error) {
    await queue.leave(place, { ownsLease: request.lease === 0n }).catch(() => {});
    throw error;
  }
}
