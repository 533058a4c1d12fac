/** Adapts a `Member` to `OpsMember`, the interface that the health and status endpoints use. */
import { AlarmType, etcdError, RangeRequest } from "@etcd-ts/proto";
import { Role } from "@etcd-ts/raft";
import { messageOf } from "../../lib/as-error.ts";
import { waitMs } from "../../lib/wait.ts";
import type { Member } from "../../member/index.ts";
import type { LogLevel } from "../../ports/index.ts";
import { alarmName } from "../../state/alarm/index.ts";
import type { OpsMember } from "./ops-member.ts";

/**
 * Time that `hasLeader` waits for a leader, so that the brief election of a leadership transfer does not count as a
 * failure.
 */
const transferMs = 250;

/** The parts of the process, other than the member, that the operational endpoints read and change. */
export interface OpsProcess {
  setLogLevel(level: LogLevel): void;
  /** Returns values for `/debug/vars` under Go's names: command line, memory, open files. */
  vars(): Readonly<Record<string, unknown>>;
}

/** Returns a stateless view of the member and its process. */
export function createOpsMember(member: Member, process: OpsProcess): OpsMember {
  return {
    alarms: () => member.alarms.get(AlarmType.NONE).map((one) => alarmName(one.alarm)),
    hasLeader: () =>
      member.leaderId !== 0n || waitMs(member.ports.clock, transferMs).then(() => member.leaderId !== 0n),
    isLearner: () => member.isLearner,
    read: async ({ serializable }) => {
      // The health check must take the same code path as a client's read. The data that it reads does not matter.
      if (!serializable) {
        const { writePause, leaderId } = member;
        if (writePause !== undefined && leaderId !== 0n)
          return etcdError("writesPaused", { detail: writePause }).message;

        // Fail immediately if the member is isolated or cannot apply entries, because the health probe would time out
        // before the read does.
        if (member.cluster.isolation.isActive) return etcdError("noLeader").text;
        if (member.applyMonitor.isStalled) return "this member cannot apply committed entries; check its disk";
        // In Go etcd, a stalled disk makes the read fail. Our reads need no disk I/O, so check for a stall explicitly.
        const { stall } = member.commitMonitor;
        if (stall !== undefined) return stall;

        const error = await new Promise<Error | undefined>((resolve) => member.confirmQuorum(resolve));
        if (error !== undefined) return error.message;
      }
      if (member.failure !== undefined) return member.failure.message;
      try {
        // Read a single key, because a range over all keys may have to skip millions of deleted keys before the first
        // live one.
        const key = member.store.keyAt({ start: Uint8Array.of(0) }, 0) ?? Uint8Array.of(0);
        member.store.range(RangeRequest.create({ key }));
        return undefined;
      } catch (error) {
        return messageOf(error);
      }
    },
    clusterVersion: () => member.membership.clusterVersion,
    debugVars: () => ({ ...process.vars(), "raft.status": raftStatus(member) }),
    setLogLevel: (level) => process.setLogLevel(level),
  };
}

const stateNames = {
  [Role.follower]: "StateFollower",
  [Role.candidate]: "StateCandidate",
  [Role.leader]: "StateLeader",
  [Role.preCandidate]: "StatePreCandidate",
} as const;

/** Returns the status in the format of etcd's Raft library, without the followers' progress. */
function raftStatus(member: Member): Readonly<Record<string, unknown>> {
  const { id, term, vote, commit, applied, leader, role, transferee } = member.raftStatus();
  const [self, voted, lead, leadtransferee] = [id, vote, leader, transferee].map((one) => one.toString(16));
  return { id: self, term, vote: voted, commit, applied, lead, raftState: stateNames[role], leadtransferee };
}
