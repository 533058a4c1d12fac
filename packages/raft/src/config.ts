// A node's configuration, which is validated once when the node is created. Limits without a stated default are off if
// omitted.

import type { EarlierLog, Storage } from "./log/index.ts";
import { isStorageThread } from "./message.ts";
import { noNode } from "./types.ts";

/** How a leader confirms its leadership for a read. `leaseBased` relies on clocks and needs `checkQuorum`. */
export const ReadOnlyOption = { safe: "safe", leaseBased: "lease-based" } as const;
/** One of the values of `ReadOnlyOption`. */
export type ReadOnlyOption = (typeof ReadOnlyOption)[keyof typeof ReadOnlyOption];

/** The source of randomness, which makes election timeouts differ between nodes. */
export interface Random {
  /** Returns a random integer in `[0, bound)`. */
  below(bound: number): number;
}

/** Receives a node's log lines, which are meant for people and not for parsing. */
export interface RaftLogger {
  debug(text: string): void;
  info(text: string): void;
  warn(text: string): void;
}

/** The configuration of one node. */
export interface RaftConfig {
  /** The node's ID. It must not be 0n or the ID of a storage thread. */
  id: bigint;
  /**
   * Ticks without a leader before an election; the actual number is random in
   * `[electionTick, electionTick + electionJitterTick)`.
   */
  electionTick: number;
  /**
   * Size in ticks of the random part of the election timeout, at least 1. Default: `electionTick`, as in the Raft
   * paper.
   */
  electionJitterTick?: number | undefined;
  /**
   * Extra ticks that this node waits before it campaigns, so that other nodes campaign first. Voting is not delayed.
   * Default: 0.
   */
  campaignDelayTick?: number | undefined;
  /** Ticks between heartbeats. It must be less than `electionTick`, ideally a tenth of it. */
  heartbeatTick: number;
  storage: Storage;
  /** The source of compacted entries. Without one, a follower that needs them gets a snapshot. */
  earlierLog?: EarlierLog | undefined;
  random: Random;
  /** The last index that the application has applied. Set it on a restart if the application persists its state. */
  applied?: number | undefined;
  /**
   * If true, storage work is emitted as messages. Each is acknowledged by a response message, independently of Readys,
   * and `advance` is not used.
   */
  asyncStorageWrites?: boolean | undefined;
  /** Maximum size in bytes of the entries in one append message; 0 means one entry per message. */
  maxSizePerMsg?: number | undefined;
  /**
   * Maximum size in bytes of the committed entries that are handed out and not yet applied; 0 or absent means
   * `maxSizePerMsg`.
   */
  maxCommittedSizePerReady?: number | undefined;
  /**
   * Maximum size in bytes of a leader's uncommitted proposals, beyond which it drops new ones; 0 or absent means no
   * limit.
   */
  maxUncommittedEntriesSize?: number | undefined;
  /** Maximum number of append messages in flight to one follower. Default: 256. */
  maxInflightMsgs?: number | undefined;
  /** Maximum number of bytes in flight to one follower, at least `maxSizePerMsg`; 0 or absent means no limit. */
  maxInflightBytes?: number | undefined;
  /**
   * If true, a leader steps down after an election timeout without a quorum, and nodes with an active leader ignore
   * vote requests.
   */
  checkQuorum?: boolean | undefined;
  /**
   * If true, a node holds a pre-vote before it raises its term, so that a node that was cut off does not disturb the
   * others (thesis, 9.6).
   */
  preVote?: boolean | undefined;
  /**
   * If true, a response that grants a vote has `index` set to the voter's last log index plus one. This reveals a voter
   * that has lost its log.
   */
  reportsLogWithVotes?: boolean | undefined;
  readOnlyOption?: ReadOnlyOption | undefined;
  /**
   * If true, a follower adds its term to a read that it forwards. The leader counts such a read as a heartbeat
   * response, so with three voters a read takes one message each way. etcd's Raft library ignores the term, and
   * confirms the read with a round of heartbeats.
   */
  forwardsTermWithReads?: boolean | undefined;
  /** If true, followers drop proposals instead of forwarding them to the leader. */
  disableProposalForwarding?: boolean | undefined;
  /**
   * If true, the leader does not check whether a proposed membership change may follow the previous one. The
   * application must check that itself.
   */
  disableConfChangeValidation?: boolean | undefined;
  /** Whether a leader replaces the removal of the last voter with an empty entry. Default: false, as in etcd. */
  keepsLastVoter?: boolean | undefined;
  /** If true, a leader steps down when it is removed or made a learner. */
  stepDownOnRemoval?: boolean | undefined;
  logger?: RaftLogger | undefined;
}

/** A checked configuration with every default filled in; infinity stands for "no limit". */
export interface CheckedConfig {
  readonly id: bigint;
  readonly electionTick: number;
  readonly electionJitterTick: number;
  readonly campaignDelayTick: number;
  readonly heartbeatTick: number;
  readonly storage: Storage;
  readonly earlierLog: EarlierLog | undefined;
  readonly random: Random;
  readonly applied: number;
  readonly asyncStorageWrites: boolean;
  readonly maxSizePerMsg: number;
  readonly maxCommittedSizePerReady: number;
  readonly maxUncommittedEntriesSize: number;
  readonly maxInflightMsgs: number;
  readonly maxInflightBytes: number;
  readonly checkQuorum: boolean;
  readonly preVote: boolean;
  readonly reportsLogWithVotes: boolean;
  readonly readOnlyOption: ReadOnlyOption;
  readonly forwardsTermWithReads: boolean;
  readonly disableProposalForwarding: boolean;
  readonly disableConfChangeValidation: boolean;
  readonly keepsLastVoter: boolean;
  readonly stepDownOnRemoval: boolean;
  readonly logger: RaftLogger | undefined;
}

/** Validates a configuration. An invalid one is a programming error, so it throws a RangeError that names the field. */
export function checkConfig(config: RaftConfig): CheckedConfig {
  const maxSizePerMsg = config.maxSizePerMsg ?? Number.POSITIVE_INFINITY;
  const checked: CheckedConfig = {
    id: config.id,
    electionTick: config.electionTick,
    electionJitterTick: config.electionJitterTick ?? config.electionTick,
    campaignDelayTick: config.campaignDelayTick ?? 0,
    heartbeatTick: config.heartbeatTick,
    storage: config.storage,
    earlierLog: config.earlierLog,
    random: config.random,
    applied: config.applied ?? 0,
    asyncStorageWrites: config.asyncStorageWrites ?? false,
    maxSizePerMsg,
    // The default is at least one byte, because a limit of 0 would let no entry be applied, whereas 1 lets one entry
    // through at a time.
    maxCommittedSizePerReady: config.maxCommittedSizePerReady || Math.max(1, maxSizePerMsg),
    maxUncommittedEntriesSize: config.maxUncommittedEntriesSize || Number.POSITIVE_INFINITY,
    maxInflightMsgs: config.maxInflightMsgs ?? 256,
    maxInflightBytes: config.maxInflightBytes || Number.POSITIVE_INFINITY,
    checkQuorum: config.checkQuorum ?? false,
    preVote: config.preVote ?? false,
    reportsLogWithVotes: config.reportsLogWithVotes ?? false,
    readOnlyOption: config.readOnlyOption ?? ReadOnlyOption.safe,
    forwardsTermWithReads: config.forwardsTermWithReads ?? false,
    disableProposalForwarding: config.disableProposalForwarding ?? false,
    disableConfChangeValidation: config.disableConfChangeValidation ?? false,
    keepsLastVoter: config.keepsLastVoter ?? false,
    stepDownOnRemoval: config.stepDownOnRemoval ?? false,
    logger: config.logger,
  };
  const problem = problemOf(checked);
  if (problem !== undefined) throw new RangeError(`raft configuration: ${problem}`);
  return checked;
}

function problemOf(config: CheckedConfig): string | undefined {
  if (config.id === noNode) return "id must not be 0";
  if (config.id < 0n || isStorageThread(config.id) || config.id > 0xffff_ffff_ffff_ffffn) {
    return `id ${config.id} is reserved or no unsigned 64-bit number`;
  }
  if (!(config.heartbeatTick > 0)) return `heartbeatTick ${config.heartbeatTick} must be greater than 0`;
  if (!(config.electionTick > config.heartbeatTick)) {
    return `electionTick ${config.electionTick} must be greater than heartbeatTick ${config.heartbeatTick}`;
  }
  if (!(config.electionJitterTick > 0)) return `electionJitterTick ${config.electionJitterTick} must be greater than 0`;
  if (!(config.maxInflightMsgs > 0)) return `maxInflightMsgs ${config.maxInflightMsgs} must be greater than 0`;
  // `maxInflightBytes` is allowed without a finite `maxSizePerMsg`, because it is a soft limit that one message may
  // exceed.
  if (Number.isFinite(config.maxSizePerMsg) && config.maxInflightBytes < config.maxSizePerMsg) {
    return `maxInflightBytes ${config.maxInflightBytes} must be at least maxSizePerMsg ${config.maxSizePerMsg}`;
  }
  if (config.readOnlyOption === ReadOnlyOption.leaseBased && !config.checkQuorum) {
    return "checkQuorum must be on for lease-based reads";
  }
  return undefined;
}
