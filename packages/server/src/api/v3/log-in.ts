/**
 * The Authenticate call. The password is verified locally, off the event loop, and the token is created by a Raft log
 * entry so that every member knows it. If users or roles change in between, the password is verified again.
 * An isolated member issues a local token instead (see `local-logins.ts`).
 */
import {
  type AuthenticateRequest,
  type AuthenticateResponse,
  decodeText,
  EtcdError,
  etcdError,
  grpcCodes,
  InternalAuthenticateRequest,
} from "@etcd-ts/proto";
import { diagnosticLogin } from "../../features/doctor/index.ts";
import { ended } from "../../lib/ended.ts";
import { within } from "../../lib/wait.ts";
import type { Logger, Passwords } from "../../ports/index.ts";
import type { CallerTokens } from "./caller-tokens.ts";
import type { LocalLogins } from "./local-logins.ts";
import type { V3Member } from "./v3-member.ts";

/** Maximum number of password checks per login. The check is repeated if users or roles change during it. */
const attemptsMax = 10;

/** The dependencies of the Authenticate call. */
export interface LogInParts {
  readonly member: V3Member;
  readonly passwords: Passwords;
  readonly tokens: CallerTokens;
  /** Issues tokens that are valid on this member only, while it is isolated or for a diagnostic login. */
  readonly local?: LocalLogins | undefined;
  readonly log: Logger;
}

/** A user name and password; `isWanted` returns false once the client has cancelled. */
export interface LogInRequest extends Pick<AuthenticateRequest, "name" | "password"> {
  isWanted(): boolean;
}

/** Verifies a user name and password, and resolves to a response with a token. Rejects with an `EtcdError`. */
export async function logIn(parts: LogInParts, request: LogInRequest): Promise<AuthenticateResponse> {
  const { name } = request;
  const { member, tokens, log } = parts;
  const local = parts.local?.isActive === true ? parts.local : undefined;
  if (local === undefined) await caughtUp(member);

  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const { revision } = member.auth.store;
    try {
      await checkPassword(parts, request);
    } catch (error) {
      if (member.auth.store.isEnabled) log.warn("invalid authentication was requested", { user: name, error });
      throw error;
    }

    if (local !== undefined) {
      if (member.auth.store.revision === revision) return { header: undefined, token: local.issue(name, "local") };
      continue;
    }

    const prefix = tokens.prefix();
    const digest = tokens.digestOf?.(prefix);
    const secret = digest === undefined ? { simpleToken: prefix } : { password: digest };
    const timeMs = Math.floor(member.ports.clock.wallMs());
    const response = await propose(parts, InternalAuthenticateRequest.create({ name, ...secret, timeMs }));
    const token = digest === undefined ? response.token : response.token.replace(digest, prefix);
    if (member.auth.store.revision === revision) return { ...response, token: await tokens.issue(name, token) };
  }

  throw etcdError("authOldRevision");
}

/**
 * Like `logIn`, but falls back to a diagnostic token (see `local-logins.ts`) if the login entry is not committed in
 * time.
 */
export async function logInToDiagnose(parts: LogInParts, request: LogInRequest): Promise<AuthenticateResponse> {
  const { member, local, log } = parts;
  if (local === undefined) return logIn(parts, request);

  try {
    const response = await within(member.ports.clock, diagnosticLogin.waitMs, logIn(parts, request));
    if (response !== undefined) return response;
  } catch (error) {
    if (!(error instanceof EtcdError && error.grpc === grpcCodes.unavailable)) throw error;
  }

  const { revision } = member.auth.store;
  await checkPassword(parts, request).catch((error: Error) => {
    if (member.auth.store.isEnabled) log.warn("invalid authentication was requested", { user: request.name, error });
    throw error;
  });

  // The log may hold an auth change that is already committed but not yet applied on this member, and that revokes this
  // password.
  if (member.cluster.isolation.hasAuthChange?.() === true) throw etcdError("noLeader");
  if (member.auth.store.revision !== revision) throw etcdError("authOldRevision");
  return { header: undefined, token: local.issue(request.name, "diagnostic") };
}

/** Resolves when this member has applied everything that was committed before the call (a linearizable read). */
export function caughtUp(member: V3Member): Promise<void> {
  return ended((done) => member.linearizableRead(done));
}

async function checkPassword(
  { member, passwords }: LogInParts,
  { name, password, isWanted }: LogInRequest,
): Promise<void> {
  const { store, clearPasswords } = member.auth;
  if (!store.isEnabled) throw etcdError("authNotEnabled");
  await clearPasswords.settled();
  const user = store.user(name);
  if (user === undefined) throw etcdError("authFailed");
  if (user.options?.noPassword === true) throw etcdError("noPasswordUser");
  const isRight = await passwords.matches(password, decodeText(user.password), isWanted);
  if (!isRight) throw etcdError("authFailed");
}

function propose({ member }: LogInParts, request: InternalAuthenticateRequest): Promise<AuthenticateResponse> {
  return new Promise((resolve, reject) => {
    const done = (error: Error | undefined, response?: AuthenticateResponse) =>
      response === undefined ? reject(error) : resolve(response);
    member.propose("authenticate", InternalAuthenticateRequest.encode(request), done);
  });
}
