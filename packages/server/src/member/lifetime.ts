/** Tracks whether a member is still serving. It stops permanently after a WAL or store failure, or on shutdown. */
export class Lifetime {
  /** The fatal error that stopped the member, if any. */
  failure: Error | undefined;
  /** Whether a shutdown of the member has started. */
  isStopping = false;

  /** Whether requests are rejected, because the member has failed or is shutting down. */
  get isOver(): boolean {
    return this.failure !== undefined || this.isStopping;
  }
}
