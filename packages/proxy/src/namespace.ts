/**
 * The `--namespace` prefix: added to every key on its way to the cluster, and removed on its way back. With an empty
 * prefix nothing changes.
 */
import { EtcdError, type Interval, KeySpace } from "@etcd-ts/client";
import { type KeyValue, wireErrors } from "@etcd-ts/proto";

/** Translates keys and ranges between clients and the cluster. */
export class Namespace {
  readonly #keys: KeySpace;
  /** The first key after the namespace. */
  readonly #end: Uint8Array;

  constructor(prefix: string) {
    this.#keys = new KeySpace(prefix);
    this.#end = this.#keys.intervalOf({ from: Uint8Array.of(0) }).rangeEnd;
  }

  /** Whether there is no prefix, so that messages can pass unchanged. */
  get isRoot(): boolean {
    return this.#keys.prefix.length === 0;
  }

  /**
   * Prepends the prefix to a client's key. Throws `emptyKey` for an empty key, which the member could not detect once
   * prefixed.
   */
  keyOf(key: Uint8Array): Uint8Array {
    if (key.length === 0 && !this.isRoot) throw new EtcdError(wireErrors.emptyKey);
    return this.#keys.keyOf(key);
  }

  /** Prepends the prefix to the name of a lock or an election. Unlike a key, the name may be empty. */
  nameOf(name: Uint8Array): Uint8Array {
    return this.#keys.keyOf(name);
  }

  /**
   * Adds the namespace prefix to the range of a request. A range without an upper bound ends at the end of the
   * namespace.
   */
  rangeOf<Request extends Interval>(request: Request): Request {
    if (this.isRoot) return request;
    const { key, rangeEnd } = request;
    if (rangeEnd.length === 0) return { ...request, key: this.keyOf(key) };
    const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
    const end = isOpen ? this.#end : this.keyOf(rangeEnd);
    return { ...request, key: this.keyOf(key), rangeEnd: end };
  }

  /** Returns whether one of the cluster's keys lies in the namespace. */
  contains(key: Uint8Array): boolean {
    return this.#keys.prefix.every((byte, at) => key[at] === byte);
  }

  /** Removes the prefix from a cluster key, which must lie in the namespace. */
  ownKeyOf(key: Uint8Array): Uint8Array {
    return this.#keys.ownKeyOf(key);
  }

  /** Removes the prefix from a range that starts in the namespace. If it ends beyond that, it gets no upper bound. */
  ownRangeOf<Range extends Interval>(range: Range): Range {
    const { key, rangeEnd } = range;
    const isOpen = rangeEnd.length > 0 && !this.contains(rangeEnd);
    return { ...range, key: this.ownKeyOf(key), rangeEnd: isOpen ? Uint8Array.of(0) : this.ownKeyOf(rangeEnd) };
  }

  /** Returns the key-value pair with the prefix removed from its key. */
  ownPairOf(kv: KeyValue): KeyValue {
    return this.isRoot ? kv : { ...kv, key: this.ownKeyOf(kv.key) };
  }
}
