/** The Replica service, an extension to etcd's API for `etcdctl replica`. */
import { answering, type Handlers, unary, type V3Router } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** Returns the handlers of the Replica service. */
export function replicaHandlers(router: V3Router, member: V3Member): Handlers<"Replica"> {
  return {
    Status: unary((_request, reply) => reply(undefined, member.replica.status())),
    Promote: answering(async (request, call) => {
      await member.replica.promote(router.callers.of(call), request);
      return member.replica.status();
    }),
  };
}
