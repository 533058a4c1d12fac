/**
 * Assembles authentication for the HTTP APIs on all listeners of a member, and warns about APIs that stay unprotected.
 */
import { PasswordChecks } from "../../adapters/index.ts";
import { AccessGate, AuthBarrier, type GatedRoutes, type V2Auth, withAdmission } from "../../api/v2/index.ts";
import { type LoginParts, RootLogin, type RootLoginParts } from "../../api/v3/index.ts";
import type { ServerConfig } from "../../config/index.ts";
import type { FullMember } from "../../features/index.ts";
import type { Clock, HttpHandler, HttpRequest, Logger, Timer } from "../../ports/index.ts";

/** The member, its v2 and v3 authentication state, and dependencies. */
export interface HttpAccessParts {
  readonly config: Pick<ServerConfig, "unsafeAuthV3Only">;
  readonly member: FullMember;
  readonly v2Auth: V2Auth;
  readonly login: LoginParts;
  /** The token provider that the v3 API also uses. */
  readonly tokens: RootLoginParts["tokens"];
  readonly clock: Clock;
  readonly log: Logger;
}

/** The subset of `HttpAccess` that the routes of a listener need. */
export type RouteProtection = Pick<HttpAccess, "protect" | "onLoginRequired">;

/**
 * Limits of the queue of Basic auth password checks. The queue is separate so that wrong passwords, which anyone can
 * send, do not delay v3 logins.
 */
const basicAuthLine = { runningMax: 1, waitingMax: 64 };
const warningIntervalMs = 1_000;

const warningTexts = {
  v3Only:
    "--unsafe-auth-v3-only is set: v3 authentication does not protect the v2 API, " +
    "which can also add and remove members; remove the flag once all v2 clients log in",
  v2Only:
    "only v2 authentication is enabled: the v3 API, which can also add and remove members, is open to everybody; " +
    "run `etcdctl auth enable` with API 3",
  guestWrites:
    "the v2 guest role may write: clients without a login can change v2 keys and fill the storage quota; " +
    "revoke the role's write permissions",
} as const;

/**
 * Adds authentication and admission checks to HTTP handlers. Between `start` and `stop`, logs a warning when an API
 * becomes exposed.
 */
export class HttpAccess {
  readonly #parts: HttpAccessParts;
  readonly #gate: AccessGate;
  readonly #userOf: (request: HttpRequest) => string;
  #logged: readonly string[] = [];
  #timer: Timer | undefined;

  constructor(parts: HttpAccessParts) {
    const { member, v2Auth, login, tokens, clock, log } = parts;
    this.#parts = parts;
    const passwords = new PasswordChecks(login.passwords, basicAuthLine);
    const v3 = new RootLogin({ ...login, auth: member.auth, tokens, passwords });
    const barrier = new AuthBarrier({
      clock,
      isAlone: () => member.membership.members.length === 1,
      hasRootUser: () => v3.hasRootUser,
      linearizableRead: (done) => member.linearizableRead(done),
    });
    this.#gate = new AccessGate({ clusterId: member.clusterId, v3, v2: v2Auth.guard, barrier, clock, log });
    this.#userOf = (request) => v2Auth.guard.knownUserOf(request) || v3.knownUserOf(request);
    // End v2 watches when auth is enabled. Their clients poll again, and the new requests are checked for
    // authorization.
    if (!parts.config.unsafeAuthV3Only) member.auth.store.onEnabled(() => member.v2.endWatches());
  }

  /**
   * Wraps a handler with the member's admission checks and, unless `--unsafe-auth-v3-only` is set, the access rules of
   * its routes.
   */
  protect(handler: HttpHandler, routes: GatedRoutes): HttpHandler {
    const { config, member } = this.#parts;
    const gated = config.unsafeAuthV3Only ? handler : this.#gate.protect(handler, routes);
    return withAdmission(gated, {
      admission: member.admission,
      watches: member.traffic.watches,
      rules: routes.rules,
      userOf: this.#userOf,
      usesSpiffe: this.#parts.login.usesSpiffe,
    });
  }

  /** Calls `run` whenever v3 authentication is enabled and thereby closes a v2 API that was open. */
  onLoginRequired(run: () => void): void {
    const { config, member, v2Auth } = this.#parts;
    member.auth.store.onEnabled(() => {
      if (!config.unsafeAuthV3Only && !v2Auth.store.isEnabled) run();
    });
  }

  /** Returns a warning for each way in which the current settings leave an API unprotected despite authentication. */
  warnings(): string[] {
    const { config, member, v2Auth } = this.#parts;
    const found: string[] = config.unsafeAuthV3Only ? [warningTexts.v3Only] : [];
    if (!v2Auth.store.isEnabled) return found;
    if (!member.auth.store.isEnabled) return [...found, warningTexts.v2Only];
    const guestWrites = v2Auth.store.role("guest")?.permissions.write ?? [];
    return guestWrites.length > 0 ? [...found, warningTexts.guestWrites] : found;
  }

  /**
   * Logs the warnings that apply now, and polls for new ones, because changes to v2 authentication trigger no
   * notification.
   */
  start(): void {
    const { clock, log } = this.#parts;
    const warnings = this.warnings();
    for (const text of warnings) if (!this.#logged.includes(text)) log.warn(text);
    this.#logged = warnings;
    this.#timer = clock.setTimer(warningIntervalMs, () => this.start());
  }

  stop(): void {
    this.#timer?.cancel();
  }
}
