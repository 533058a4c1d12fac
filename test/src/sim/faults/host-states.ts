/** The states of a host in which a fault does the most harm. */
import { Role } from "@etcd-ts/raft";
import type { Member } from "@etcd-ts/server";
import type { ServerProcess } from "../host/server-process.ts";

/** The facts about a running member that only its messages and disk operations show. */
export interface StateFacts {
  readonly member: Member;
  /** The index of the last membership change that the member has replicated as a leader. */
  changeIndex: number;
  /** Whether it is receiving or installing the leader's snapshot. */
  isInstalling: boolean;
  /** Whether it is writing a snapshot file. */
  isSaving: boolean;
}

const table = {
  starting: ({ isReady }) => !isReady,
  campaigning: ({ member }) => member?.raftStatus().role === Role.candidate,
  aheadOfDisk: ({ isAheadOfDisk }) => isAheadOfDisk,
  applyingSlices: ({ member }) => member?.store.isWriteSuspended === true,
  savingSnapshot: (_, facts) => facts?.isSaving === true,
  installingSnapshot: (_, facts) => facts?.isInstalling === true,
  changingMembers: (_, facts) => facts !== undefined && facts.changeIndex > facts.member.appliedIndex,
  shuttingDown: ({ isStopping }) => isStopping,
} satisfies Record<string, IsInState>;

type IsInState = (process: ServerProcess, facts: StateFacts | undefined) => boolean;

/** The name of a state at which faults are aimed. */
export type HostState = keyof typeof table;

/** For each state, the test of whether a process is in it. */
export const hostStates: Readonly<Record<HostState, IsInState>> = table;

/** Returns whether a name is that of a state. */
export function isHostState(name: string): name is HostState {
  return name in hostStates;
}
