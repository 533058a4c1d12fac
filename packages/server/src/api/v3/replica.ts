/** The Replica service, an extension to etcd's API for `etcdctl replica`. */
import { services } from "@etcd-ts/proto";
import { serveUnary, type V3Router } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** Registers the Status and Promote calls. */
export function registerReplica(router: V3Router, member: Pick<V3Member, "replica">): void {
  serveUnary(router, services.Replica.Status, (_request, reply) => reply(undefined, member.replica.status()));
  serveUnary(router, services.Replica.Promote, (request, reply, call) => {
    member.replica
      .promote(router.callers.of(call), request)
      .then(() => reply(undefined, member.replica.status()), reply);
  });
}
