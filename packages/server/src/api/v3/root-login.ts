/**
 * Checks HTTP requests outside the v3 API against v3's users: whether they come from a user with the role `root`. The user is named by
 * basic authentication, by a token, or, without an `Authorization` header, by the common name of a verified client certificate.
 */
import type { Auth } from "../../auth/index.ts";
import type { HttpRequest, Passwords } from "../../ports/index.ts";
import { type BasicCredentials, parseBasicCredentials } from "../http/index.ts";
import type { CallerTokens } from "./caller-tokens.ts";

/** The users, and the ways in which they log in. */
export interface RootLoginParts {
  readonly auth: Pick<Auth, "store" | "clearPasswords">;
  readonly tokens: Pick<CallerTokens, "learn" | "requesterOf">;
  /** Must cache correct passwords: basic authentication sends one with every request. */
  readonly passwords: Pick<Passwords, "matches">;
  /** Whether the common name of a client certificate names a user. */
  readonly trustsCertificates: boolean;
}

const decoder = new TextDecoder();

/** See the top of this file. It reads this member's state and writes nothing to the log. */
export class RootLogin {
  readonly #parts: RootLoginParts;

  constructor(parts: RootLoginParts) {
    this.#parts = parts;
  }

  /** Whether v3 authentication is enabled. */
  get isEnabled(): boolean {
    return this.#parts.auth.store.isEnabled;
  }

  /** Whether the user `root` exists, without whom authentication cannot be enabled. */
  get hasRootUser(): boolean {
    return this.#parts.auth.store.user("root") !== undefined;
  }

  /** Counts the changes of users and roles. */
  get revision(): number {
    return this.#parts.auth.store.revision;
  }

  /** Resolves with whether the request comes from a user with the role `root`. Rejects with `PasswordsBusyError` under overload. */
  async isRoot(request: HttpRequest): Promise<boolean> {
    const header = request.headers["authorization"];
    if (header === undefined)
      return this.#parts.trustsCertificates && this.#hasRootRole(request.tls?.clientCommonName ?? "");
    const basic = parseBasicCredentials(header);
    return basic === undefined
      ? this.#isRootToken(header.replace(/^Bearer /i, ""))
      : this.#isRootPassword(basic, request);
  }

  async #isRootToken(token: string): Promise<boolean> {
    const { tokens } = this.#parts;
    await tokens.learn(token);
    const requester = tokens.requesterOf(token);
    // A signed token outlives a change of password, except for the revision that it names.
    return requester?.authRevision === this.revision && this.#hasRootRole(requester.username);
  }

  async #isRootPassword({ name, password }: BasicCredentials, request: HttpRequest): Promise<boolean> {
    const { auth, passwords } = this.#parts;
    await auth.clearPasswords.settled();
    // No hash is computed for a user who would be refused anyway.
    const hash = this.#rootHashOf(name);
    if (hash === undefined) return false;
    const isWanted = () => !(request.connectionSignal ?? request.signal).aborted;
    return (await passwords.matches(password, hash, isWanted)) && this.#rootHashOf(name) === hash;
  }

  /** Returns the password hash of a user who has the role `root` and a password. */
  #rootHashOf(name: string): string | undefined {
    const user = this.#parts.auth.store.user(name);
    if (user === undefined || user.options?.noPassword === true || !this.#hasRootRole(name)) return undefined;
    return decoder.decode(user.password);
  }

  #hasRootRole(name: string): boolean {
    return this.#parts.auth.store.permissionsOf(name)?.isRoot === true;
  }
}
