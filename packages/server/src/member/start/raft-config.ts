/** Builds a member's Raft configuration. Most names and values follow etcd's. */
import type { RaftConfig } from "@etcd-ts/raft";
import { electionTicks, type MemberOptions, type MemberPorts } from "../member-options.ts";
import { memoryBudgets } from "../memory-budgets.ts";
import type { MemberStorage } from "./open-storage.ts";

/** Limit on uncommitted bytes in the leader's log, above which it drops proposals, as in etcd. */
const uncommittedBytesMax = 1024 ** 3;
/**
 * With pre-vote, the maximum jitter is the election timeout divided by this, so a follower campaigns within 1.5
 * timeouts. Less jitter causes more split votes, but those are cheap because failed elections are retried quickly
 * (`election-retry.ts`).
 */
const jitterDivisor = 2;
const messageBytesMax = 512 * 1024;
/** Eight times etcd's limit, so that a follower whose disk stalls for seconds still gets new entries to apply. */
const inflightMessagesMax = 4096;

/** The settings and storage from which the Raft configuration is built. */
export interface RaftConfigParts {
  readonly ports: Pick<MemberPorts, "random" | "memory">;
  readonly options: MemberOptions;
  readonly storage: MemberStorage;
}

/** Returns the configuration of a member's Raft core, which resumes from the member's log. */
export function raftConfigOf({ ports, options, storage }: RaftConfigParts): RaftConfig {
  return {
    id: storage.identity.memberId,
    electionTick: electionTicks(options),
    electionJitterTick: options.preVote ? Math.ceil(electionTicks(options) / jitterDivisor) : undefined,
    campaignDelayTick: options.leaderPriority === 0 ? 2 * electionTicks(options) : 0,
    heartbeatTick: 1,
    storage: storage.raftLog,
    random: ports.random,
    asyncStorageWrites: true,
    maxSizePerMsg: options.raftTuning?.messageBytesMax ?? messageBytesMax,
    maxInflightMsgs: options.raftTuning?.inflightMessagesMax ?? inflightMessagesMax,
    maxInflightBytes: Math.max(messageBytesMax, Math.floor(memoryBudgets(ports.memory?.limitBytes).unsyncedBytes)),
    maxUncommittedEntriesSize: uncommittedBytesMax,
    keepsLastVoter: options.allowsNoVoter !== true,
    checkQuorum: true,
    preVote: options.preVote,
    reportsLogWithVotes: true,
    forwardsTermWithReads: true,
  };
}
