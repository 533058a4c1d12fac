/** The share of `--memory-limit` that each kind of buffer may use. The owner of a buffer enforces its budget. */

const waitingBytesMax = 256 * 1024 * 1024;

/** Buffer size limits derived from a memory limit, in bytes. */
export interface MemoryBudgets {
  /** Unsent responses and watch events, and incomplete requests, of all client connections. */
  readonly connectionBytes: number;
  /** Responses that must be built in memory before they are sent. */
  readonly responseBytes: number;
  /** Proposals that are not applied yet. Each is copied several times on its way. */
  readonly proposalBytes: number;
  /** Large requests that are being received, on all client connections. */
  readonly uploadBytes: number;
  /** Requests that wait for memory or for a rate limit. */
  readonly waitingBytes: number;
  /** Uncommitted backend writes. Exceeding this size triggers an immediate backend commit. */
  readonly stagedBytes: number;
  /** Applied entries in the in-memory Raft log. */
  readonly logBytes: number;
  /** Entries in the WAL after the last Raft snapshot, which a restart reads into memory. */
  readonly replayBytes: number;
}

/** Returns the budgets for a memory limit; without one, all but `waitingBytes` are infinite. */
export function memoryBudgets(limitBytes = Number.POSITIVE_INFINITY): MemoryBudgets {
  return {
    connectionBytes: limitBytes / 8,
    responseBytes: limitBytes / 8,
    proposalBytes: limitBytes / 16,
    uploadBytes: limitBytes / 32,
    waitingBytes: Math.min(waitingBytesMax, limitBytes / 6),
    stagedBytes: limitBytes / 64,
    logBytes: limitBytes / 12,
    replayBytes: limitBytes / 6,
  };
}
