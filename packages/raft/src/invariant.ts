// Broken invariants. Raft's safety argument is a set of invariants; when one does not hold, no later step can be trusted,
// so the node must stop. Everything a caller can expect to happen (a dropped proposal, a compacted index) is a value
// instead and never passes through here.

/** Thrown on inconsistent state: a bug in this package or the storage, or a corrupt log. The node must stop. */
export class RaftInvariantError extends Error {
  override readonly name = "RaftInvariantError";
}

/** Thrown when a leader's message contradicts this node's log, usually because a node ran on old storage. This node must stop. */
export class LogMismatchError extends Error {
  override readonly name = "LogMismatchError";
  /** `lost`: this node lacks entries that it acknowledged. `diverged`: the leader lacks entries that this node committed. */
  readonly kind: "lost" | "diverged";

  constructor(kind: LogMismatchError["kind"], message: string) {
    super(message);
    this.kind = kind;
  }
}

/** Throws a `RaftInvariantError`. Callers build the message only after a check has failed, so passing checks are cheap. */
export function fail(message: string): never {
  throw new RaftInvariantError(message);
}
