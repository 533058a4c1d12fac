/**
 * The client's credentials: a fixed token, or a user name and password. A password is exchanged for a token on first
 * use, and again whenever a member rejects the token.
 *
 * A simple token ends in the Raft index of its login, and Go's etcd waits for that index before it checks the token. A
 * restore resets the index, so requests with an older token hang instead of being rejected. `recheck` detects that.
 */
import { requestMetadata } from "@etcd-ts/proto";
import { Metadata } from "@etcd-ts/wire";
import type { CallOptions } from "./call-options.ts";
import type { ConnectionPool } from "./connection-pool.ts";
import type { EtcdError } from "./etcd-error.ts";
import { isTransient } from "./retry-rules.ts";

/** A user name and password, or an auth token that was obtained elsewhere. */
export type Identity = { readonly username: string; readonly password: string } | { readonly token: string };

/**
 * The metadata that every attempt of a write shares: its request ID, and a log position from before the first attempt.
 */
export interface ClientRequestId {
  readonly id: string;
  readonly position: string;
}

/** Exchanges a user name and password for a token. Resolves to undefined if authentication is disabled. */
export type Authenticate = (username: string, password: string) => Promise<string | undefined>;

/** The metadata of a write with a request ID, and the values from which it was built. */
interface SharedMetadata {
  readonly position: string;
  readonly token: string | undefined;
  readonly requireLeader: boolean | undefined;
  readonly metadata: Metadata;
}

/** Holds a client's auth token and builds the gRPC metadata that carries it. */
export class Credentials {
  readonly #identity: Identity | undefined;
  readonly #authenticate: Authenticate;
  readonly #pool: ConnectionPool;
  #token: string | undefined;
  #needsToken: boolean;
  #renewing: Promise<void> | undefined;
  /** The pool's `lossCount` at the end of the last successful login. */
  #lossCount = 0;
  #lastShared: SharedMetadata | undefined;

  constructor(
    identity: Identity | undefined,
    { authenticate, pool }: { authenticate: Authenticate; pool: ConnectionPool },
  ) {
    this.#pool = pool;
    this.#identity = identity;
    this.#authenticate = authenticate;
    this.#token = identity !== undefined && "token" in identity ? identity.token : undefined;
    this.#needsToken = this.hasPassword;
  }

  /** Whether there is a password with which to obtain a new token. */
  get hasPassword(): boolean {
    return this.#identity !== undefined && "password" in this.#identity;
  }

  /** Whether calls must wait for `renew` first. */
  get needsToken(): boolean {
    return this.#needsToken;
  }

  /** The token that is currently sent with calls. */
  get token(): string | undefined {
    return this.#token;
  }

  /**
   * Logs in to obtain a new token, unless the token `stale` has already been replaced. Concurrent callers share one
   * login.
   */
  renew(stale: string | undefined): Promise<void> {
    const identity = this.#identity;
    const isRenewed = !this.#needsToken && this.#token !== stale;
    if (identity === undefined || !("password" in identity) || isRenewed) return Promise.resolve();

    this.#renewing ??= this.#authenticate(identity.username, identity.password)
      .then((token) => {
        this.#token = token;
        this.#needsToken = false;
        this.#lossCount = this.#pool.lossCount;
      })
      .finally(() => {
        this.#renewing = undefined;
      });
    return this.#renewing;
  }

  /**
   * Checks whether the token predates a restore of the cluster. Call it after sending a request.
   *
   * If a connection was lost since the last login, it logs in again in the background. It then calls `onVoid` if the
   * request's token was issued before a restore, because no member will process that request. Requests do not wait for
   * this login, which needs a quorum.
   */
  recheck(onVoid: () => void): void {
    if (this.#lossCount === this.#pool.lossCount || !this.hasPassword) return;
    const index = raftIndexOf(this.#token);
    if (index === undefined) return;

    this.renew(this.#token).then(
      () => {
        if ((raftIndexOf(this.#token) ?? index) < index) onVoid();
      },
      (error: EtcdError) => {
        // After a transient error, the next request repeats the login. A refused login is not repeated, because it
        // would fail again.
        if (!isTransient(error)) this.#lossCount = this.#pool.lossCount;
      },
    );
  }

  /** Records that a member rejected the token `stale`, so that the next call logs in again. */
  expire(stale: string | undefined): void {
    if (this.hasPassword && this.#token === stale) this.#needsToken = true;
  }

  /** Returns the gRPC metadata of a call, or undefined if there is none. */
  metadataOf({ requireLeader, metadata, endpoint }: CallOptions): Metadata | undefined {
    if ((this.#token ?? metadata ?? endpoint) === undefined && requireLeader !== true) return undefined;
    const entries = Object.entries(metadata ?? {});
    if (this.#token !== undefined) entries.push(["token", this.#token]);
    if (requireLeader === true) entries.push(["hasleader", "true"]);
    if (endpoint !== undefined) entries.push([requestMetadata.pinned, "true"]);
    return Metadata.of(entries);
  }

  /**
   * Like `metadataOf`, with a write's log position. Successive writes get the same object, which a connection encodes
   * only once.
   */
  metadataAt(position: string, { requireLeader }: CallOptions): Metadata {
    const token = this.#token;
    const last = this.#lastShared;
    if (last?.position === position && last.token === token && last.requireLeader === requireLeader)
      return last.metadata;

    const metadata = (this.metadataOf({ requireLeader }) ?? new Metadata())
      .add(requestMetadata.position, position)
      .seal();
    this.#lastShared = { position, token, requireLeader, metadata };
    return metadata;
  }
}

/** Returns the Raft index in a simple token, and undefined for a JWT. */
function raftIndexOf(token: string | undefined): number | undefined {
  const digits = /^[^.]+\.(\d+)$/.exec(token ?? "")?.[1];
  return digits === undefined ? undefined : Number(digits);
}
