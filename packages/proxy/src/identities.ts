/**
 * The proxy's upstream clients: one for each token that its own clients present, all on the same connections. A member
 * thus authorizes every request as its real caller, and watches are shared only among clients with the same token.
 */
import type { EtcdClient } from "@etcd-ts/client";
import type { Metadata } from "@etcd-ts/wire";

const clientCountMax = 10_000;

/** One upstream identity, shared by all clients that present the same token. */
export interface Identity {
  readonly token: string;
  readonly client: EtcdClient;
}

/** An LRU cache of upstream clients, with one client for each token. */
export class Identities {
  readonly #root: EtcdClient;
  /** Identities keyed by token, least recently used first. */
  readonly #speakers = new Map<string, Identity>();

  constructor(root: EtcdClient) {
    this.#root = root;
  }

  /** Returns the identity for a request's metadata. */
  of(metadata: Metadata): Identity {
    const token = metadata.get("token") ?? metadata.get("authorization") ?? "";
    const found = this.#speakers.get(token) ?? { token, client: this.#root.as(token === "" ? undefined : { token }) };
    this.#speakers.delete(token);
    this.#speakers.set(token, found);
    if (this.#speakers.size > clientCountMax) this.#forgetOldest();
    return found;
  }

  /** Ends the in-flight calls of all identities. */
  close(): void {
    for (const { client } of this.#speakers.values()) client.close();
  }

  /** Evicts the least recently used identity. Its client is not closed, so its watches and keep-alives continue. */
  #forgetOldest(): void {
    const [oldest = ""] = this.#speakers.keys();
    this.#speakers.delete(oldest);
  }
}
