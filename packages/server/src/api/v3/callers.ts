/**
 * Knows who makes a call, and judges whether they may: by the token in its metadata, or the common name of the certificate it came with.
 * Reads are judged here, just before they are answered; what goes into the log carries its caller's name and is judged there.
 *
 * While the checks are off, nobody is asked for anything, and a token is not looked at.
 */
import { etcdError, type TxnRequest } from "@etcd-ts/proto";
import type { Metadata, ServerCall } from "@etcd-ts/wire";
import { type Auth, type AuthRefusal, type NamedKeys, nobody, type Requester } from "../../auth/index.ts";
import type { CallerTokens } from "./caller-tokens.ts";
import type { LocalLogins } from "./local-logins.ts";

/** The part of a call that tells of its caller. */
export type Calling = Pick<ServerCall, "metadata" | "peer"> & { readonly path?: string };

/** The credentials that identify a caller. */
export interface CallersOptions {
  readonly tokens: CallerTokens;
  readonly local?: LocalLogins | undefined;
  readonly trustsCertificates: boolean;
}

/** See the top of this file. Methods that judge throw an `EtcdError` for a caller who may not. */
export class Callers {
  readonly #auth: Auth;
  readonly #tokens: CallerTokens;
  readonly #trustsCertificates: boolean;
  readonly #local: LocalLogins | undefined;

  constructor(auth: Auth, options: CallersOptions) {
    this.#local = options.local;
    this.#auth = auth;
    this.#tokens = options.tokens;
    this.#trustsCertificates = options.trustsCertificates;
  }

  /** Whether callers are judged at all. */
  get isEnabled(): boolean {
    return this.#auth.store.isEnabled;
  }

  /** Resolves when the caller's token can be judged; undefined: it can be at once. */
  learn({ metadata }: Calling): Promise<void> | undefined {
    const token = tokenIn(metadata);
    return token === undefined ? undefined : this.#tokens.learn(token);
  }

  /** In whose name a call is made; `nobody` for one without token and certificate. Throws when the token is not known. */
  of(call: Calling): Requester {
    if (!this.#auth.store.isEnabled) return nobody;
    const token = tokenIn(call.metadata);
    if (token === undefined) return this.#certified(call);
    const requester = this.#tokens.requesterOf(token) ?? this.#local?.requesterOf(token, call.path);
    if (requester === undefined) throw etcdError("invalidAuthToken");
    return requester;
  }

  /** Judges what any user may do. */
  mustBeKnown(call: Calling): void {
    if (this.of(call).username === "" && this.isEnabled) throw etcdError("userEmpty");
  }

  /** Judges what the role `root` is needed for. */
  mustBeRoot(call: Calling): void {
    if (this.isEnabled) refuse(this.#auth.authoriser.refusalUnlessRoot(this.of(call)));
  }

  /** Judges a read of keys. */
  mustRead(call: Calling, keys: NamedKeys): void {
    if (this.isEnabled) this.#judgeRead(call, (by) => this.#auth.authoriser.refusalOfRead(by, keys));
  }

  /** Judges a transaction that is answered without the log. */
  mustReadTxn(call: Calling, request: TxnRequest): void {
    if (this.isEnabled) this.#judgeRead(call, (by) => this.#auth.authoriser.refusalOfTxn(by, request));
  }

  /** Judges whether somebody may see which keys hang on a lease. */
  mustReadLease(call: Calling, id: bigint): void {
    if (this.isEnabled) this.#judgeRead(call, (by) => this.#auth.authoriser.refusalOfLeaseRead(by, id));
  }

  /** Judges the renewal of a lease. */
  mustUseLease(call: Calling, id: bigint): void {
    if (!this.isEnabled) return;
    const by = this.of(call);
    refuse(by.username === "" ? "userEmpty" : this.#auth.authoriser.refusalOfLeaseUse(by, id));
  }

  #judgeRead(call: Calling, judge: (by: Requester) => AuthRefusal): void {
    const by = this.of(call);
    refuse(judge(by));
    // A signed token names its revision itself; one that this cluster has not come to is from another.
    if (by !== nobody && by.authRevision !== this.#auth.store.revision) refuse("authOldRevision");
  }

  /** A certificate that vouches for the JSON gateway says nothing of who asks the gateway. */
  #certified({ metadata, peer }: Calling): Requester {
    if (!this.#trustsCertificates || peer.tls?.isVerified !== true) return nobody;
    if (metadata.get("grpcgateway-accept") !== undefined) return nobody;
    return { username: peer.tls.certificate?.commonName ?? "", authRevision: this.#auth.store.revision };
  }
}

/** Returns what a judgement throws, for those who do not throw it on. */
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
