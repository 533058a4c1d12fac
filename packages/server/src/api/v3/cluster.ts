/**
 * The Cluster service: lists and changes the membership. As in etcd, response headers carry no revision. Validation and
 * its errors are in `MembershipChanges`; this file only converts requests and responses.
 */
import type { MemberListRequest, MemberListResponse, Member as MemberMessage, ResponseHeader } from "@etcd-ts/proto";
import type { ChangeOutcome } from "../../member/index.ts";
import type { ReadonlyMember } from "../../state/membership/index.ts";
import { type Handlers, type Reply, unary } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** Returns the handlers of the Cluster service. */
export function clusterHandlers(member: V3Member): Handlers<"Cluster"> {
  const { changes } = member.cluster;
  return {
    MemberList: unary((request, reply) => list(member, request, reply)),
    MemberAdd: unary((request, reply) => {
      changes.add(request).then((outcome) => {
        if (outcome instanceof Error) return reply(outcome);
        const members = outcome.members.map(memberMessage);
        reply(undefined, { header: member.header(0), member: memberMessage(outcome.member), members });
      }, reply);
    }),
    MemberRemove: unary(({ id }, reply) => respond(member, changes.remove(id), reply)),
    MemberUpdate: unary(({ id, peerUrls }, reply) => respond(member, changes.update(id, peerUrls), reply)),
    MemberPromote: unary(({ id }, reply) => respond(member, changes.promote(id), reply)),
  };
}

interface MembersResponse {
  header: ResponseHeader | undefined;
  members: MemberMessage[];
}

function respond(member: V3Member, changing: Promise<ChangeOutcome>, reply: Reply<MembersResponse>): void {
  changing.then((outcome) => {
    if (outcome instanceof Error) reply(outcome);
    else reply(undefined, { header: member.header(0), members: outcome.map(memberMessage) });
  }, reply);
}

function list(member: V3Member, request: MemberListRequest, reply: Reply<MemberListResponse>): void {
  const respondNow = (error?: Error) => {
    if (error !== undefined) return reply(error);
    reply(undefined, { header: member.header(0), members: memberList(member) });
  };
  if (request.linearizable) member.linearizableRead(respondNow);
  else respondNow();
}

/** Returns the members as protobuf messages, sorted by id. */
function memberList(member: V3Member): MemberMessage[] {
  return member.membership.members.map(memberMessage);
}

function memberMessage(one: ReadonlyMember): MemberMessage {
  return { ...one, peerUrls: [...one.peerUrls], clientUrls: [...one.clientUrls] };
}
