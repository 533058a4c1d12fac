/**
 * Authentication and authorization of calls. The caller is identified by the token in the metadata, or by the name
 * in the client certificate. Reads are authorized here, just before they are served. Writes carry the caller's
 * identity into the Raft log and are authorized when they are applied.
 *
 * While authentication is disabled, every call is allowed and tokens are ignored.
 */
import { etcdError, services, type TxnRequest } from "@etcd-ts/proto";
import type { Metadata, ServerCall } from "@etcd-ts/wire";
import { type Client, clientAddressOf } from "../../member/index.ts";
import {
  type Auth,
  type AuthRefusal,
  type Login,
  type NamedKeys,
  nobody,
  type Requester,
} from "../../state/auth/index.ts";
import { certificateName, spiffeIdIn } from "../http/index.ts";
import type { CallPeer } from "./caller.ts";
import type { CallerTokens } from "./caller-tokens.ts";
import type { LocalLogins } from "./local-logins.ts";

/** The parts of a call that identify its caller. */
export type Calling = Pick<ServerCall, "metadata" | "peer"> & { readonly path?: string };

/** The sources of a caller's identity: tokens, local logins and client certificates. */
export interface CallersOptions {
  readonly tokens: CallerTokens;
  readonly local?: LocalLogins | undefined;
  readonly trustsCertificates: boolean;
  /** Whether a SPIFFE ID in a client certificate takes the place of its common name. */
  readonly usesSpiffe?: boolean | undefined;
}

/** Identifies and authorizes callers. The `must…` methods throw an `EtcdError` if the caller is not authorized. */
export class Callers {
  readonly tokens: CallerTokens;
  readonly local: LocalLogins | undefined;
  readonly #auth: Auth;
  readonly #trustsCertificates: boolean;
  readonly #usesSpiffe: boolean;
  /** Map from each connection to the `Client` of its most recent call. */
  readonly #clients = new WeakMap<CallPeer, Client>();

  constructor(auth: Auth, options: CallersOptions) {
    this.local = options.local;
    this.#auth = auth;
    this.tokens = options.tokens;
    this.#trustsCertificates = options.trustsCertificates;
    this.#usesSpiffe = options.usesSpiffe === true;
  }

  /** Whether authentication is currently enabled. */
  get isEnabled(): boolean {
    return this.#auth.store.isEnabled;
  }

  /** Returns a promise that resolves when the caller's token can be validated, or undefined if no wait is needed. */
  learn({ metadata }: Calling): Promise<void> | undefined {
    const token = tokenIn(metadata);
    return token === undefined ? undefined : this.tokens.learn(token);
  }

  /** Returns the caller's identity, or `nobody` without a token or certificate. Throws if the token is invalid. */
  of(call: Calling): Requester {
    if (!this.#auth.store.isEnabled) return nobody;
    const token = tokenIn(call.metadata);
    if (token === undefined) return this.#certified(call);
    const requester = this.tokens.requesterOf(token) ?? this.local?.requesterOf(token, call);
    if (requester === undefined) throw etcdError("invalidAuthToken");
    return requester;
  }

  /**
   * Returns the `Client` of a call, with an empty `user` unless the credentials are valid. Successive calls reuse the
   * object.
   */
  clientOf(call: Calling): Client {
    const user = this.#userOf(call);
    const peer: CallPeer = call.peer;
    const known = this.#clients.get(peer);
    if (known?.user === user) return known;
    const certified = peer.tls?.isVerified === true ? peer.tls.certificate : peer.gateway;
    const address = known?.address ?? clientAddressOf(peer.address);
    const commonName = certified ? certificateName(certified, this.#usesSpiffe) : "";
    const client = peer.actor ? { user, commonName, address, actor: peer.actor } : { user, commonName, address };
    this.#clients.set(peer, client);
    return client;
  }

  /** Returns the login of a call, which is anonymous unless the credentials are valid. */
  loginOf(call: Calling): Login {
    const username = this.#userOf(call);
    const hasToken = username !== "" && tokenIn(call.metadata) !== undefined;
    return { username, passwordStamp: hasToken ? this.#auth.store.passwordStampOf(username) : undefined };
  }

  #userOf(call: Calling): string {
    if (!this.#auth.store.isEnabled) return "";
    const token = tokenIn(call.metadata);
    if (token === undefined) return this.#certified(call).username;
    return this.tokens.requesterOf(token)?.username ?? this.local?.userOf(token) ?? "";
  }

  /** Requires a valid token or certificate, even if it names no existing user. */
  mustHaveName(call: Calling): void {
    if (this.of(call).username === "" && this.isEnabled) throw etcdError("userEmpty");
  }

  /** Requires the caller to be an authenticated user who still exists. */
  mustBeKnown(call: Calling): void {
    if (this.isEnabled) refuse(this.#refusalUnlessKnown(this.of(call)));
  }

  #refusalUnlessKnown({ username, authRevision }: Requester): AuthRefusal {
    const { store } = this.#auth;
    if (username === "") return "userEmpty";
    // A JWT can name a user whose creation this member has not applied yet.
    return store.user(username) !== undefined || authRevision > store.revision ? undefined : "permissionDenied";
  }

  /** Requires the caller to have the role `root`. */
  mustBeRoot(call: Calling): void {
    if (this.isEnabled) refuse(this.#auth.authorizer.refusalUnlessRoot(this.of(call)));
  }

  /** Requires read permission on a key or range. */
  mustRead(call: Calling, keys: NamedKeys): void {
    if (this.isEnabled) this.#authorizeRead(call, (by) => this.#auth.authorizer.refusalOfRead(by, keys));
  }

  /** Returns whether a Range call for these keys would be authorized. The caller's token must be known already. */
  mayRead({ metadata, peer }: Calling, keys: NamedKeys): boolean {
    return refusalIn(() => this.mustRead({ metadata, peer, path: services.KV.Range.path }, keys)) === undefined;
  }

  /** Authorizes a read-only transaction, which bypasses the Raft log. */
  mustReadTxn(call: Calling, request: TxnRequest): void {
    if (this.isEnabled) this.#authorizeRead(call, (by) => this.#auth.authorizer.refusalOfTxn(by, request));
  }

  /** Requires read permission on the keys attached to a lease. */
  mustReadLease(call: Calling, id: bigint): void {
    if (this.isEnabled) this.#authorizeRead(call, (by) => this.#auth.authorizer.refusalOfLeaseRead(by, id));
  }

  /** Authorizes the renewal of a lease. */
  mustUseLease(call: Calling, id: bigint): void {
    if (!this.isEnabled) return;
    const by = this.of(call);
    refuse(this.#refusalUnlessKnown(by) ?? this.#auth.authorizer.refusalOfLeaseUse(by, id));
  }

  #authorizeRead(call: Calling, judge: (by: Requester) => AuthRefusal): void {
    const by = this.of(call);
    refuse(judge(by));
    // A JWT carries its own auth revision. If that is ahead of this cluster's auth revision, another cluster issued the
    // token.
    if (by !== nobody && by.authRevision !== this.#auth.store.revision) refuse("authOldRevision");
  }

  /** Identifies a caller by client certificate. */
  #certified({ metadata, peer }: Calling): Requester {
    if (!this.#trustsCertificates) return nobody;
    const { tls, gateway }: CallPeer = peer;
    const authRevision = this.#auth.store.revision;

    // As in etcd, a common name does not authenticate on the JSON gateway. A SPIFFE ID does, because a workload has no
    // password.
    if (gateway !== undefined) {
      const username = this.#usesSpiffe ? spiffeIdIn(gateway.uris) : "";
      return username === "" ? nobody : { username, authRevision };
    }

    // A separate gRPC gateway process (recognized by `grpcgateway-accept`) presents its own certificate, not its
    // client's.
    if (tls?.isVerified !== true || metadata.get("grpcgateway-accept") !== undefined) return nobody;
    return { username: tls.certificate ? certificateName(tls.certificate, this.#usesSpiffe) : "", authRevision };
  }
}

/** Runs an authorization check and returns its error instead of throwing it. */
export function refusalIn(judge: () => void): Error | undefined {
  try {
    judge();
    return undefined;
  } catch (refusal) {
    return refusal as Error;
  }
}

function tokenIn(metadata: Metadata): string | undefined {
  const value = metadata.get("token") ?? metadata.get("authorization");
  return value?.startsWith("Bearer ") ? value.slice("Bearer ".length) : value;
}

function refuse(refusal: AuthRefusal): void {
  if (refusal !== undefined) throw etcdError(refusal);
}
