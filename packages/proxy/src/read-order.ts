/** Keeps serializable reads from going back in time when the proxy switches to a member that lags. */

/** A response header, of which only the revision is needed. */
type Revisioned = { readonly revision: number } | undefined;

/** Tracks the newest revision that the proxy has returned. */
export class ReadOrder {
  /**
   * The highest revision that the proxy has returned. It is undefined until the first linearizable response, because an
   * earlier run of the proxy may have returned any revision.
   */
  #newest: number | undefined;

  /**
   * Records the revision of a response that the proxy returns. For a serializable read, call it only if `allows`
   * returned true.
   */
  observe(header: Revisioned): void {
    if (header !== undefined) this.#newest = Math.max(this.#newest ?? 0, header.revision);
  }

  /** Returns whether a serializable response is new enough. If not, the read must be repeated as a linearizable one. */
  allows(header: Revisioned): boolean {
    return this.#newest !== undefined && header !== undefined && header.revision >= this.#newest;
  }
}
