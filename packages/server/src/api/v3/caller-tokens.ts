/**
 * Issues and validates the two kinds of auth token. A simple token is known to every member that has applied the log
 * entry that created it. A JWT carries its user name, and its signature is verified once and cached.
 */

import type { Clock, TokenSigner, VerifiedToken } from "../../ports/index.ts";
import { type Auth, digestPrefix, isLoginValid, type Requester } from "../../state/auth/index.ts";
import type { V3Member } from "./v3-member.ts";

const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
const prefixLetters = 16;
const form = /^([a-zA-Z]{16})\.(\d{1,15})$/;

/** Issues auth tokens and resolves them to users. */
export interface CallerTokens {
  /** Returns the user of a token, or undefined if this member does not currently know it as valid. */
  requesterOf(token: string): Requester | undefined;
  /** Returns a promise that resolves when `requesterOf` can validate the token, or undefined if no wait is needed. */
  learn(token: string): Promise<void> | undefined;
  /** Returns the random part of a new simple token, for the Authenticate log entry; empty for JWTs. */
  prefix(): string;
  /**
   * Returns the digest that the log entry must carry in place of `prefix`, or undefined if it carries the prefix
   * itself.
   */
  digestOf?(prefix: string): string | undefined;
  /** Returns the client's token once the login is applied. `kept` is the simple token that the members store. */
  issue(username: string, kept: string): Promise<string>;
}

/**
 * Simple tokens, stored by every member: random letters, a dot, and a log index. etcd 3.4 uses the index of the entry
 * that created the token; later versions use the preceding index.
 */
export class SimpleCallerTokens implements CallerTokens {
  readonly #member: V3Member;
  readonly #below: (bound: number) => number;

  constructor(member: V3Member, below: (bound: number) => number) {
    this.#member = member;
    this.#below = below;
  }

  requesterOf(token: string): Requester | undefined {
    const { tokens } = this.#member.auth;
    if (token.startsWith(digestPrefix)) return undefined;
    const username = tokens.use(token) ?? this.#useByDigest(token) ?? tokens.use(renumbered(token, -1));
    return username === undefined ? undefined : { username, authRevision: this.#member.auth.store.revision };
  }

  /**
   * Waits for a linearizable read if the token may have been issued by a member that is ahead of this one. It does not
   * wait for the log index in the token, because a client could forge that index.
   */
  learn(token: string): Promise<void> | undefined {
    const { auth, appliedIndex } = this.#member;
    if (auth.tokens.has(token)) return undefined;
    const index = form.exec(token)?.[2];
    if (index === undefined || Number(index) < appliedIndex) return undefined;
    return new Promise((resolve) => this.#member.linearizableRead(() => resolve()));
  }

  prefix(): string {
    return Array.from({ length: prefixLetters }, () => letters[this.#below(letters.length)]).join("");
  }

  digestOf(prefix: string): string | undefined {
    return this.#member.cluster.tokenDigests?.of(prefix);
  }

  issue(_username: string, kept: string): Promise<string> {
    return Promise.resolve(this.#member.cluster.hasEtcdBefore("3.5.0") ? renumbered(kept, 1) : kept);
  }

  #useByDigest(token: string): string | undefined {
    const { auth, cluster } = this.#member;
    if (cluster.tokenDigests === undefined || !form.test(token)) return undefined;
    return auth.tokens.use(cluster.tokenDigests.of(token.slice(0, prefixLetters)) + token.slice(prefixLetters));
  }
}

/** Adds `by` to a token's index. A malformed token is returned unchanged. */
function renumbered(token: string, by: number): string {
  return token.replace(form, (_all, prefix: string, index: string) => `${prefix}.${Number(index) + by}`);
}

/** Maximum number of entries in the cache of verified JWTs. It exceeds the number expected to be in use at one time. */
const rememberedMax = 100_000;

/** JSON Web Tokens (JWTs), with a cache of verified signatures. */
export class SignedTokens implements CallerTokens {
  readonly #signer: TokenSigner;
  readonly #auth: Auth["store"];
  readonly #clock: Clock;
  /** Cache of verified tokens, oldest first. */
  readonly #verified = new Map<string, VerifiedToken>();

  constructor(signer: TokenSigner, parts: { auth: Auth["store"]; clock: Clock }) {
    this.#signer = signer;
    this.#auth = parts.auth;
    this.#clock = parts.clock;
  }

  requesterOf(token: string): Requester | undefined {
    const found = this.#verified.get(token);
    if (found === undefined) return undefined;
    if (found.expiresMs !== undefined && found.expiresMs <= this.#clock.wallMs()) {
      this.#verified.delete(token);
      return undefined;
    }

    // Only a change since the login can revoke it. A member that lags may still have the previous password.
    if (found.revision < this.#auth.revision && !isLoginValid(this.#auth, found)) return undefined;
    return { username: found.username, authRevision: found.revision };
  }

  learn(token: string): Promise<void> | undefined {
    if (this.#signer.refresh()) this.#verified.clear();
    if (this.#verified.has(token)) return undefined;
    return this.#signer.verify(token).then((found) => {
      if (found === undefined) return;
      if (this.#verified.size >= rememberedMax) this.#verified.delete(this.#verified.keys().next().value!);
      this.#verified.set(token, found);
    });
  }

  prefix(): string {
    return "";
  }

  issue(username: string): Promise<string> {
    const passwordStamp = this.#auth.passwordStampOf(username);
    return this.#signer.sign({ username, revision: this.#auth.revision, passwordStamp });
  }
}
