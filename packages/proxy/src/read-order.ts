/** Keeps serializable reads from going back in time when the proxy switches to a member that lags. */

/** The part of a response header that orders it. */
type Revisioned = { readonly revision: number } | undefined;

/** Tracks the newest revision that the proxy has returned. */
export class ReadOrder {
  /** Unknown until the first linearizable response: an earlier process may have returned any revision. */
  #newest: number | undefined;

  /** Records a response that the proxy returns. Call it for a serializable read only if `allows` accepts that. */
  observe(header: Revisioned): void {
    if (header !== undefined) this.#newest = Math.max(this.#newest ?? 0, header.revision);
  }

  /** Returns whether a serializable response is new enough. If not, the read must be repeated as a linearizable one. */
  allows(header: Revisioned): boolean {
    return this.#newest !== undefined && header !== undefined && header.revision >= this.#newest;
  }
}
