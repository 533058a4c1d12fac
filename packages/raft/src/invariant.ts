// The errors for broken invariants. Raft's safety rests on a set of invariants. If one does not hold, no later step can
// be trusted, so the node must stop. Expected conditions, such as a dropped proposal or a compacted index, are returned
// as values and never throw these errors.

/** Thrown on inconsistent state: a bug in this package or the storage, or a corrupt log. The node must stop. */
export class RaftInvariantError extends Error {
  override readonly name = "RaftInvariantError";
}

/**
 * Thrown when a leader's message contradicts this node's log, usually because a node ran on old storage. This node must
 * stop.
 */
export class LogMismatchError extends Error {
  override readonly name = "LogMismatchError";
  /**
   * `lost`: this node lacks entries that it acknowledged. `diverged`: the leader lacks committed entries, or has a
   * rival.
   */
  readonly kind: "lost" | "diverged";

  constructor(kind: LogMismatchError["kind"], message: string) {
    super(message);
    this.kind = kind;
  }
}

/**
 * Throws a `RaftInvariantError`. Callers build the message only after a check has failed, so passing checks are cheap.
 */
export function fail(message: string): never {
  throw new RaftInvariantError(message);
}
