/**
 * Checks whether an HTTP request outside the v3 API comes from a v3 user with the role `root`. The user is identified
 * by basic authentication, by a token or, without an `Authorization` header, by the name in a verified client
 * certificate.
 */

import { decodeText } from "@etcd-ts/proto";
import type { HttpRequest, Passwords } from "../../ports/index.ts";
import { type Auth, isLoginValid, type Login } from "../../state/auth/index.ts";
import { type BasicCredentials, certificateNameOf, parseBasicCredentials } from "../http/index.ts";
import type { CallerTokens } from "./caller-tokens.ts";

/** The auth store and the supported authentication methods. */
export interface RootLoginParts {
  readonly auth: Auth;
  readonly tokens: CallerTokens;
  /**
   * The password verifier. It must cache correct passwords, because basic authentication sends the password with every
   * request.
   */
  readonly passwords: Passwords;
  /** Whether the common name of a client certificate authenticates a user. */
  readonly trustsCertificates: boolean;
  /** Whether a SPIFFE ID in a client certificate takes the place of its common name. */
  readonly usesSpiffe?: boolean | undefined;
}

/** Authenticates HTTP requests as root. Reads only this member's local state and proposes nothing. */
export class RootLogin {
  readonly #parts: RootLoginParts;
  /** The password that was last verified for each user, with the hash that it matched. */
  readonly #verified = new Map<string, { readonly hash: string; readonly password: string }>();
  /** The logins of requests whose token was accepted. A watch is authorized repeatedly, and outlasts its token. */
  readonly #logins = new WeakMap<HttpRequest, Login>();

  constructor(parts: RootLoginParts) {
    this.#parts = parts;
  }

  /** Whether v3 authentication is enabled. */
  get isEnabled(): boolean {
    return this.#parts.auth.store.isEnabled;
  }

  /** Whether the user `root` exists, which is required to enable authentication. */
  get hasRootUser(): boolean {
    return this.#parts.auth.store.user("root") !== undefined;
  }

  /** The auth revision, which increases with each change of users or roles. */
  get revision(): number {
    return this.#parts.auth.store.revision;
  }

  /**
   * Resolves with whether the request comes from a user with the role `root`. Rejects with `PasswordsBusyError` under
   * overload.
   */
  async isRoot(request: HttpRequest): Promise<boolean> {
    const header = request.headers["authorization"];
    if (header === undefined) return this.#hasRootRole(this.#certifiedUserOf(request));
    const basic = parseBasicCredentials(header);
    return basic === undefined
      ? this.#isRootToken(header.replace(/^Bearer /i, ""), request)
      : this.#isRootPassword(basic, request);
  }

  /**
   * Returns the request's user name if its credentials can be verified without hashing a password, and otherwise "".
   */
  knownUserOf(request: HttpRequest): string {
    if (!this.isEnabled) return "";
    const header = request.headers["authorization"];
    if (header === undefined) return this.#certifiedUserOf(request);
    const basic = parseBasicCredentials(header);
    if (basic === undefined) return this.#parts.tokens.requesterOf(header.replace(/^Bearer /i, ""))?.username ?? "";
    const verified = this.#verified.get(basic.name);
    return verified?.password === basic.password && verified.hash === this.#rootHashOf(basic.name) ? basic.name : "";
  }

  #certifiedUserOf(request: HttpRequest): string {
    const { trustsCertificates, usesSpiffe } = this.#parts;
    return trustsCertificates ? certificateNameOf(request, usesSpiffe) : "";
  }

  async #isRootToken(token: string, request: HttpRequest): Promise<boolean> {
    const { auth, tokens } = this.#parts;
    const login = this.#logins.get(request);
    if (login !== undefined) return isLoginValid(auth.store, login) && this.#hasRootRole(login.username);

    await tokens.learn(token);
    const requester = tokens.requesterOf(token);
    // A JWT from another issuer stays valid after a password change, so its auth revision must be the current one.
    if (requester?.authRevision !== this.revision) return false;

    const { username } = requester;
    this.#logins.set(request, { username, passwordStamp: auth.store.passwordStampOf(username) });
    return this.#hasRootRole(username);
  }

  async #isRootPassword({ name, password }: BasicCredentials, request: HttpRequest): Promise<boolean> {
    const { auth, passwords } = this.#parts;
    await auth.clearPasswords.settled();
    // No hash is computed for a user who would be refused anyway.
    const hash = this.#rootHashOf(name);
    if (hash === undefined) return false;
    const isWanted = () => !(request.connectionSignal ?? request.signal).aborted;
    const isRight = (await passwords.matches(password, hash, isWanted)) && this.#rootHashOf(name) === hash;
    if (isRight) this.#verified.set(name, { hash, password });
    return isRight;
  }

  /** Returns the password hash of a user who has the role `root` and a password. */
  #rootHashOf(name: string): string | undefined {
    const user = this.#parts.auth.store.user(name);
    if (user === undefined || user.options?.noPassword === true || !this.#hasRootRole(name)) return undefined;
    return decodeText(user.password);
  }

  #hasRootRole(name: string): boolean {
    return this.#parts.auth.store.permissionsOf(name)?.isRoot === true;
  }
}
