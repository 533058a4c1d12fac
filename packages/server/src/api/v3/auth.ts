/**
 * The Auth service. As in etcd, requests that read or change users and roles are proposed to the Raft log with the
 * caller's identity and authorized when they are applied. Passwords are hashed first, so the log never contains one in
 * plain text.
 */
import {
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  decodeText,
  encodeText,
  etcdError,
  type ResponseHeader,
} from "@etcd-ts/proto";
import type { UnaryCall } from "@etcd-ts/wire";
import { diagnosticLogin } from "../../features/doctor/index.ts";
import { type Logger, type Passwords, PasswordsBusyError } from "../../ports/index.ts";
import type { AppliedResponses, AuthResponses } from "../../state/apply/index.ts";
import type { CallerTokens } from "./caller-tokens.ts";
import { clientWaitOf } from "./client-wait.ts";
import { grantPermission } from "./grant-permission.ts";
import type { LocalLogins } from "./local-logins.ts";
import { caughtUp, logIn, logInToDiagnose } from "./log-in.ts";
import { completed, type Handlers, type UnaryHandler, unary, type V3Router } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** Maximum password length for bcrypt; Go's library rejects longer passwords. */
const passwordBytesMax = 72;
/**
 * Minimum password length, in characters, that is considered safe. A shorter password is accepted, with a warning in
 * the log.
 */
const passwordCharsSafe = 8;

type Credentials = Pick<AuthUserAddRequest, "name" | "password">;

/** The dependencies of the Auth service. */
export interface AuthServiceParts {
  readonly member: V3Member;
  readonly passwords: Passwords;
  readonly tokens: CallerTokens;
  readonly local?: LocalLogins | undefined;
}

/** Returns the handlers of the Auth service. */
export function authHandlers(router: V3Router, parts: AuthServiceParts): Handlers<"Auth"> {
  const { member } = parts;
  const service = new AuthService(router, parts);
  return {
    AuthEnable: service.passOn("authEnable"),
    AuthDisable: service.passOn("authDisable"),
    AuthStatus: service.passOn("authStatus"),
    UserGet: service.passOn("authUserGet"),
    UserList: service.passOn("authUserList"),
    UserDelete: service.passOn("authUserDelete"),
    UserGrantRole: service.passOn("authUserGrantRole"),
    UserRevokeRole: service.passOn("authUserRevokeRole"),
    RoleAdd: service.passOn("authRoleAdd"),
    RoleGet: service.passOn("authRoleGet"),
    RoleList: service.passOn("authRoleList"),
    RoleDelete: service.passOn("authRoleDelete"),
    RoleGrantPermission: service.serve(async (request, call) =>
      grantPermission(member, request, { by: router.callers.of(call), isAwaited: clientWaitOf(call) }),
    ),
    RoleRevokePermission: service.passOn("authRoleRevokePermission"),
    UserAdd: service.serve(async (request, call) => {
      const { options, password } = request;
      const hasPassword = options?.noPassword !== true;
      if (hasPassword) await service.checkNewPassword(call, request);

      const hashedPassword = hasPassword ? await service.hash(password) : "";
      return service.propose(
        call,
        "authUserAdd",
        AuthUserAddRequest.encode({ ...request, password: "", hashedPassword }),
      );
    }),
    UserChangePassword: service.serve(async (request, call) => {
      const { name, password } = request;
      if (password !== "") {
        await service.checkNewPassword(call, request);
        // Configuration management sets the same password on every run. A new hash would end the user's logins.
        if (await service.isCurrentPassword(request)) return { header: member.currentHeader() };
      }

      const hashedPassword = password === "" ? request.hashedPassword : await service.hash(password);
      const hashed = AuthUserChangePasswordRequest.encode({ name, password: "", hashedPassword });
      return service.propose(call, "authUserChangePassword", hashed);
    }),
    Authenticate: service.serve(({ name, password }, call) => {
      const authenticate = call.metadata.get(diagnosticLogin.key) === "true" ? logInToDiagnose : logIn;
      return authenticate({ ...parts, log: router.log }, { name, password, isWanted: () => !call.cancelled });
    }),
  };
}

/** Hashes new passwords, and proposes requests with the caller's identity. */
class AuthService {
  readonly #router: V3Router;
  readonly #member: V3Member;
  readonly #passwords: Passwords;
  readonly #log: Logger;

  constructor(router: V3Router, { member, passwords }: AuthServiceParts) {
    this.#router = router;
    this.#member = member;
    this.#passwords = passwords;
    this.#log = router.log;
  }

  serve<Request, Response extends { header: ResponseHeader | undefined }>(
    handle: (request: Request, call: UnaryCall) => Promise<Response>,
  ): UnaryHandler<Request, Response> {
    return unary((request, reply, call) => {
      const respond = completed(this.#member, reply);
      handle(request, call).then(
        (response) => respond(undefined, response),
        (error) => respond(error instanceof PasswordsBusyError ? etcdError("requestTooManyRequests") : error),
      );
    });
  }

  /** Returns the handler of a method whose request is proposed unchanged. */
  passOn<Field extends keyof AuthResponses, Request>(field: Field): UnaryHandler<Request, AppliedResponses[Field]> {
    return this.serve((_request, call) => this.propose(call, field, call.message));
  }

  async propose<Field extends keyof AuthResponses>(
    call: UnaryCall,
    field: Field,
    raw: Uint8Array,
  ): Promise<AppliedResponses[Field]> {
    const by = this.#router.callers.of(call);
    return new Promise((resolve, reject) => {
      this.#member.propose(field, raw, (error, response) => (response ? resolve(response) : reject(error)), {
        by,
        isAwaited: clientWaitOf(call),
      });
    });
  }

  /** Rejects unless the caller may set this password. Call it before any hashing, which is expensive. */
  async checkNewPassword(call: UnaryCall, { name, password }: Credentials): Promise<void> {
    await caughtUp(this.#member);
    this.#router.callers.mustBeRoot(call);
    if (this.#member.cluster.hasEtcdBefore("3.5.0")) {
      this.#log.warn(
        "cannot set a password: an etcd 3.4 member does not support hashed passwords; send the request to that member",
      );
      throw etcdError("notCapable");
    }
    if (encodeText(password).length > passwordBytesMax) throw etcdError("passwordTooLong");
    if (password.length < passwordCharsSafe)
      this.#log.warn("weak password: it is short enough to guess", { "user-name": name });
  }

  /** Resolves to whether the user already has this password, by the state that this member has applied. */
  async isCurrentPassword({ name, password }: Credentials): Promise<boolean> {
    const hash = this.#member.auth.store.user(name)?.password;
    return hash !== undefined && hash.length > 0 && this.#passwords.matches(password, decodeText(hash));
  }

  /** Returns the base64 hash of a password. */
  async hash(password: string): Promise<string> {
    return btoa(await this.#passwords.hash(password));
  }
}
