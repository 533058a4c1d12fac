/**
 * Authorization for the HTTP APIs before v3. One guard serves every listener and dialect, so that all enforce the same
 * rules. A client without credentials is a guest; one with an invalid `Authorization` header has no access.
 */

import type { HttpAnswer, HttpRequest, Passwords } from "../../ports/index.ts";
import { certificateNameOf, isGetOrHead, parseBasicCredentials } from "../http/index.ts";
import { allowsNothing, guestRole, rootRole, type V2Role, type V2User } from "./auth-records.ts";
import type { V2AuthStore } from "./auth-store.ts";
import { type Outcomes, whenAllowed, whileAllowed } from "./authorized-answer.ts";

/** The keys that a request reads or writes. */
export interface KeyAccess {
  /** The key as it was requested, decoded, without namespace. */
  readonly path: string;
  readonly recursive: boolean;
  /** Whether the request writes the keys. If absent, every method except GET and HEAD counts as a write. */
  readonly writes?: boolean;
}

/**
 * Maximum number of entries in the cache of verified passwords. Hashing would otherwise dominate each request's cost.
 */
const rememberedMax = 1000;

/** Authorizes requests against the users and roles in the v2 tree. */
export class V2AuthGuard {
  readonly #store: V2AuthStore;
  readonly #passwords: Passwords;
  readonly #certifiedUserOf: (request: HttpRequest) => string;
  readonly #remembered = new Set<string>();

  constructor(parts: {
    store: V2AuthStore;
    passwords: Passwords;
    trustsCertificates: boolean;
    usesSpiffe?: boolean | undefined;
  }) {
    this.#store = parts.store;
    this.#passwords = parts.passwords;
    this.#certifiedUserOf = (request) => (parts.trustsCertificates ? certificateNameOf(request, parts.usesSpiffe) : "");
  }

  /** Whether authentication is enabled. If not, every request is allowed. */
  get isEnabled(): boolean {
    return this.#store.isEnabled;
  }

  /**
   * Serves a request if it may access a key, and a watch only for as long as it may. The check is synchronous while
   * authentication is disabled.
   */
  protect(request: HttpRequest, access: KeyAccess, outcomes: Outcomes): HttpAnswer {
    const writes = access.writes ?? !isGetOrHead(request);
    const mayAccess = () => this.allows(request, { ...access, writes });
    return writes ? whenAllowed(mayAccess(), outcomes) : whileAllowed(mayAccess, outcomes);
  }

  /** Returns whether a request may access a key now. */
  allows(request: HttpRequest, access: Required<KeyAccess>): true | Promise<boolean> {
    return !this.#store.isEnabled || this.#mayAccess(request, access);
  }

  /**
   * Returns whether the request comes from a user with the role `root`. Always true while authentication is disabled.
   */
  mayAdminister(request: HttpRequest): boolean | Promise<boolean> {
    if (!this.#store.isEnabled) return true;
    return this.#userOf(request).then((user) => user?.roles?.includes(rootRole.role) ?? false);
  }

  /** Returns whether the request comes from a v2 user, or the guest role gives everybody access to some key. */
  async hasAnyAccess(request: HttpRequest): Promise<boolean> {
    const guest = this.#store.role(guestRole.role);
    if (guest !== undefined && !allowsNothing(guest.permissions)) return true;
    return (await this.#userOf(request)) !== undefined;
  }

  /**
   * Returns the request's user name if a client certificate or an already verified password proves it, and otherwise
   * "".
   */
  knownUserOf(request: HttpRequest): string {
    if (!this.#store.isEnabled) return "";
    const header = request.headers["authorization"];
    if (header === undefined) {
      const name = this.#certifiedUserOf(request);
      return name !== "" && this.#store.user(name) !== undefined ? name : "";
    }
    const { name = "", password = "" } = parseBasicCredentials(header) ?? {};
    const hash = name === "" ? undefined : this.#store.user(name)?.password;
    return hash !== undefined && this.#remembered.has(`${hash}\n${password}`) ? name : "";
  }

  async #mayAccess(request: HttpRequest, access: Required<KeyAccess>): Promise<boolean> {
    const user = await this.#userOf(request);
    if (user !== undefined) return (user.roles ?? []).some((name) => allows(this.#store.role(name), access));
    if (request.headers["authorization"] !== undefined) return false;
    return allows(this.#store.role("guest"), access);
  }

  /**
   * Returns the user that the request's password or certificate authenticates; undefined for a guest or invalid
   * credentials.
   */
  async #userOf(request: HttpRequest): Promise<V2User | undefined> {
    const header = request.headers["authorization"];
    if (header === undefined) {
      const name = this.#certifiedUserOf(request);
      return name === "" ? undefined : this.#store.user(name);
    }
    const credentials = parseBasicCredentials(header);
    const user = credentials === undefined ? undefined : this.#store.user(credentials.name);
    if (credentials === undefined || user === undefined) return undefined;
    return (await this.#isRight(credentials.password, user.password)) ? user : undefined;
  }

  async #isRight(password: string, hash: string): Promise<boolean> {
    // A changed password has a different hash, so the cache entry of the old one is never used again.
    const key = `${hash}\n${password}`;
    if (this.#remembered.has(key)) return true;
    if (!(await this.#passwords.matches(password, hash))) return false;
    if (this.#remembered.size >= rememberedMax) this.#remembered.clear();
    this.#remembered.add(key);
    return true;
  }
}

function allows(role: V2Role | undefined, { path, recursive, writes }: Required<KeyAccess>): boolean {
  if (role === undefined) return false;
  if (role.role === rootRole.role) return true;
  const patterns = (writes ? role.permissions.write : role.permissions.read) ?? [];
  // A pattern that ends with `*` matches every path with that prefix. Any other matches only non-recursive access to
  // that exact path.
  return patterns.some((pattern) =>
    pattern.endsWith("*") ? path.startsWith(pattern.slice(0, -1)) : !recursive && pattern === path,
  );
}
