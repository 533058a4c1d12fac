/** Starts a member without the optional features, which tests of this folder cannot import. */
import { createMember } from "../create-member.ts";
import type { Member } from "../member.ts";
import type { MemberOptions, MemberPorts } from "../member-options.ts";
import { type MemberCallbacks, startRaftMember } from "../start/start-member.ts";

/** The function with which a test fixture starts its members. */
export type StartMember<Started extends Member> = (
  ports: MemberPorts,
  options: MemberOptions,
  callbacks: MemberCallbacks,
) => Promise<Started>;

/** Starts a member on Raft that has no features and no extensions. */
export const startBareMember: StartMember<Member> = (ports, options, callbacks) =>
  startRaftMember({ extensions: [], ...ports }, options, {
    ...callbacks,
    create: createMember,
  });
