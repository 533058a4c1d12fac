/**
 * Cached responses to range requests, all from one revision of the store. The proxy cannot see writes that bypass it,
 * expired leases, expired tokens or revoked permissions. An entry is therefore served only after a member has
 * authorized the caller and reported that the store is still at that revision.
 */
import type { ResponseHeader } from "@etcd-ts/proto";
import { keyString } from "@etcd-ts/server";

const entryCountMax = 2_048;
const totalBytesMax = 64 * 1024 * 1024;
/**
 * Maximum size in bytes of a request whose response is cached. Larger requests are rare, and would be slow to use as
 * `Map` keys.
 */
const requestBytesMax = 4_096;

/** An LRU cache from encoded range requests to their encoded responses. */
export class RangeCache {
  /** Map from request to response, with the least recently used entry first. */
  readonly #responses = new Map<string, Uint8Array>();
  #totalBytes = 0;
  #header: ResponseHeader | undefined;
  hitCount = 0;
  missCount = 0;

  /** Number of responses in the cache. */
  get size(): number {
    return this.#responses.size;
  }

  /**
   * Returns the cached response to a request if it is still current. To check that, it calls `validate`, which reads
   * the range's response header from a member with the caller's credentials. If `validate` rejects, so does this
   * method.
   */
  async get(request: Uint8Array, validate: () => Promise<ResponseHeader | undefined>): Promise<Uint8Array | undefined> {
    const name = request.length > requestBytesMax ? undefined : keyString(request);
    if (name !== undefined && this.#responses.has(name)) {
      this.observe(await validate());
      const response = this.#responses.get(name);
      if (response !== undefined) {
        this.hitCount++;
        this.#responses.delete(name);
        this.#responses.set(name, response);
        return response;
      }
    }

    this.missCount++;
    return undefined;
  }

  /** Caches a copy of `response` for `request`, unless either is too large or `header` is missing. */
  set(request: Uint8Array, { header, response }: { header: ResponseHeader | undefined; response: Uint8Array }): void {
    this.observe(header);
    if (header === undefined || request.length > requestBytesMax || response.length > totalBytesMax) return;

    const name = keyString(request);
    this.#delete(name);
    this.#responses.set(name, new Uint8Array(response));
    this.#totalBytes += response.length;

    for (const oldest of this.#responses.keys()) {
      if (this.#responses.size <= entryCountMax && this.#totalBytes <= totalBytesMax) return;
      this.#delete(oldest);
    }
  }

  /**
   * Empties the cache if the revision, cluster ID or term has changed. The revision alone may repeat after a cluster is
   * restored.
   */
  observe(header: ResponseHeader | undefined): void {
    const known = this.#header;
    this.#header = header;
    const isSameCluster = header?.clusterId === known?.clusterId && header?.raftTerm === known?.raftTerm;
    if (isSameCluster && header?.revision === known?.revision) return;
    this.#responses.clear();
    this.#totalBytes = 0;
  }

  #delete(name: string): void {
    this.#totalBytes -= this.#responses.get(name)?.length ?? 0;
    this.#responses.delete(name);
  }
}
