/** The Witness service, an extension to etcd's API for `etcdctl witness`. */
import { type Handlers, unary } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** Returns the handlers of the Witness service. */
export function witnessHandlers(member: V3Member): Handlers<"Witness"> {
  return {
    Status: unary((_request, reply) => void member.witness.status().then((status) => reply(undefined, status), reply)),
    Set: unary(({ url }, reply) => void member.witness.set(url).then((former) => reply(undefined, { former }), reply)),
    Remove: unary(
      (_request, reply) => void member.witness.remove().then((former) => reply(undefined, { former }), reply),
    ),
    Forget: unary(({ folder }, reply) => void member.witness.forget(folder).then(() => reply(undefined, {}), reply)),
  };
}
