/** The parts of a member that exist before its cluster operations. `create-member.ts` builds them. */

import type { LocalState } from "./local-state.ts";
import type { LeaderView, OpenedLog } from "./replicated-log.ts";
import type { RequestPath } from "./requests/request-path.ts";
import type { MemberState } from "./start/member-state.ts";

/** The parts that a component needs to propose and read. A component that does neither takes only `LocalState`. */
export interface MemberCore {
  readonly local: LocalState;
  readonly log: OpenedLog;
  readonly requests: RequestPath;

  /** The replicated state: short for `local.state`. */
  readonly state: MemberState;
  /** The leader and the term: short for `log.replicatedLog.leader`. */
  readonly leader: LeaderView;
}

/** Returns whether another member runs Go etcd; undefined if none is known to, but one has yet to connect. */
export function hasGoMember({ local, log, state }: MemberCore): boolean | undefined {
  const others = state.membership.others(local.memberId);
  const releases = others.map(({ id }) => log.network.releaseOf(id));
  if (releases.some((release) => release?.isOurs === false)) return true;
  return releases.includes(undefined) ? undefined : false;
}
