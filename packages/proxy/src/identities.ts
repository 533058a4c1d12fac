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
/** How long after a member last accepted a token its password may be used. The limit keeps old tokens invalid. */
const spareLoginMs = 2 * refreshIntervalMs;

/** One upstream identity, shared by all clients that present the same token. */
export interface Identity {
  readonly token: string;
  readonly client: EtcdClient;
  /** Whether the token came from a login through this proxy, which shows that its client has the password. */
  readonly hasLoggedIn: boolean;
}

interface CachedIdentity extends Identity {
  hasLoggedIn: boolean;
  refreshedMs: number;
  /** When a member issued the token, or last accepted it in a refresh. */
  acceptedMs: number;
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
    return this.#use(metadata.get("token") ?? metadata.get("authorization") ?? "");
  }

  /**
   * Records a login, and keeps its password if the token is simple. A member that has restarted since rejects that
   * token, and a write that is resent to it cannot be left to the client, whose retry might be applied a second time.
   */
  recordLogin(token: string, login: { readonly username: string; readonly password: string }): void {
    const identity = this.#use(token);
    identity.hasLoggedIn = true;

    if (!isSimple(token)) return;
    identity.client.setSpareLogin(login, () => this.#clock.nowMs() - identity.acceptedMs < spareLoginMs);
  }

  #use(token: string): CachedIdentity {
    const found = this.#speakers.get(token) ?? this.#create(token);
    this.#speakers.delete(token);
    this.#speakers.set(token, found);
    if (this.#speakers.size > clientCountMax) this.#forgetOldest();

    this.#refreshIfDue(found);
    return found;
  }

  /** Ends the in-flight calls of all identities. */
  close(): void {
    for (const { client } of this.#speakers.values()) client.close();
  }

  #create(token: string): CachedIdentity {
    const nowMs = this.#clock.nowMs();
    const client = this.#root.as(token === "" ? undefined : { token });
    return { token, client, hasLoggedIn: false, refreshedMs: nowMs, acceptedMs: nowMs };
  }

  /** Keeps a simple token valid on every member, each of which expires it by its own last use. */
  #refreshIfDue(identity: CachedIdentity): void {
    const nowMs = this.#clock.nowMs();
    if (nowMs - identity.refreshedMs < refreshIntervalMs) return;
    identity.refreshedMs = nowMs;

    const { client, token } = identity;
    if (!isSimple(token)) return;

    const accept = (): void => {
      identity.acceptedMs = nowMs;
    };
    for (const endpoint of client.endpoints) {
      const options = { endpoint, timeoutMs: refreshTimeoutMs };
      client.call(services.Cluster.MemberList, { linearizable: false }, options).then(accept, () => {});
    }
  }

  /** Evicts the least recently used identity. Its client is not closed, so its watches and keep-alives continue. */
  #forgetOldest(): void {
    const [oldest = ""] = this.#speakers.keys();
    this.#speakers.delete(oldest);
  }
}

/** Returns false for a JWT, which has three parts, survives restarts, and is not extended by its use. */
function isSimple(token: string): boolean {
  return token !== "" && token.split(".").length !== 3;
}
