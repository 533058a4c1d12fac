/**
 * The proxy's upstream clients: one for each token that its own clients present, all on the same connections. A member
 * thus authorizes every request as its real caller, and watches are shared only among clients with the same token.
 */
import type { EtcdClient } from "@etcd-ts/client";
import { services } from "@etcd-ts/proto";
import type { Metadata, WireClock } from "@etcd-ts/wire";

const clientCountMax = 10_000;
/** How often a token that is in use is presented to every member. It is a tenth of the default `--auth-token-ttl`. */
const refreshIntervalMs = 30_000;
const refreshTimeoutMs = 5_000;

/** One upstream identity, shared by all clients that present the same token. */
export interface Identity {
  readonly token: string;
  readonly client: EtcdClient;
}

interface CachedIdentity extends Identity {
  refreshedMs: number;
}

/** An LRU cache of upstream clients, with one client for each token. */
export class Identities {
  readonly #root: EtcdClient;
  readonly #clock: Pick<WireClock, "nowMs">;
  /** Identities keyed by token, least recently used first. */
  readonly #speakers = new Map<string, CachedIdentity>();

  constructor(root: EtcdClient, clock: Pick<WireClock, "nowMs">) {
    this.#root = root;
    this.#clock = clock;
  }

  /** Returns the identity for a request's metadata. */
  of(metadata: Metadata): Identity {
    const token = metadata.get("token") ?? metadata.get("authorization") ?? "";
    const found = this.#speakers.get(token) ?? this.#create(token);
    this.#speakers.delete(token);
    this.#speakers.set(token, found);
    if (this.#speakers.size > clientCountMax) this.#forgetOldest();

    if (token !== "") this.#refreshIfDue(found);
    return found;
  }

  /** Ends the in-flight calls of all identities. */
  close(): void {
    for (const { client } of this.#speakers.values()) client.close();
  }

  #create(token: string): CachedIdentity {
    return { token, client: this.#root.as(token === "" ? undefined : { token }), refreshedMs: this.#clock.nowMs() };
  }

  /**
   * Keeps a simple token valid on every member. Each member expires it by its own last use, and the proxy has no
   * password with which to log in again when it resends a write to another member.
   */
  #refreshIfDue(identity: CachedIdentity): void {
    const nowMs = this.#clock.nowMs();
    if (nowMs - identity.refreshedMs < refreshIntervalMs) return;
    identity.refreshedMs = nowMs;

    // A JWT has three parts, and its use does not extend it.
    const { client, token } = identity;
    if (token.split(".").length === 3) return;

    for (const endpoint of client.endpoints) {
      const options = { endpoint, timeoutMs: refreshTimeoutMs };
      client.call(services.Cluster.MemberList, { linearizable: false }, options).catch(() => {});
    }
  }

  /** Evicts the least recently used identity. Its client is not closed, so its watches and keep-alives continue. */
  #forgetOldest(): void {
    const [oldest = ""] = this.#speakers.keys();
    this.#speakers.delete(oldest);
  }
}
