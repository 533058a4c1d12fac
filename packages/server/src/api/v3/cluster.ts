/**
 * The Cluster service: lists and changes the membership. As in etcd, response headers carry no revision. Validation and
 * its errors are in `MembershipChanges`; this file only converts requests and responses.
 */
import type { Member as MemberMessage } from "@etcd-ts/proto";
import type { ReadonlyMember } from "../../state/membership/index.ts";
import { caughtUp } from "./log-in.ts";
import { answering, type Handlers, orThrow } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** Returns the handlers of the Cluster service. */
export function clusterHandlers(member: V3Member): Handlers<"Cluster"> {
  const { changes } = member.cluster;
  const listing = (members: readonly ReadonlyMember[]) => ({
    header: member.header(0),
    members: members.map(memberMessage),
  });
  return {
    MemberList: answering(async ({ linearizable }) => {
      if (linearizable) await caughtUp(member);
      return listing(member.membership.members);
    }),
    MemberAdd: answering(async (request) => {
      const added = orThrow(await changes.add(request));
      return { ...listing(added.members), member: memberMessage(added.member) };
    }),
    MemberRemove: answering(async ({ id }) => listing(orThrow(await changes.remove(id)))),
    MemberUpdate: answering(async ({ id, peerUrls }) => listing(orThrow(await changes.update(id, peerUrls)))),
    MemberPromote: answering(async ({ id }) => listing(orThrow(await changes.promote(id)))),
  };
}

function memberMessage(one: ReadonlyMember): MemberMessage {
  return { ...one, peerUrls: [...one.peerUrls], clientUrls: [...one.clientUrls] };
}
