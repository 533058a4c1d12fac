/** The Witness service, an extension to etcd's API for `etcdctl witness`. */
import { answering, type Handlers } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** Returns the handlers of the Witness service. */
export function witnessHandlers(member: V3Member): Handlers<"Witness"> {
  return {
    Status: answering(() => member.witness.status()),
    Set: answering(async ({ url }) => ({ former: await member.witness.set(url) })),
    Remove: answering(async () => ({ former: await member.witness.remove() })),
    Forget: answering(({ folder }) => member.witness.forget(folder).then(() => ({}))),
  };
}
