/**
 * Applies auth entries (users and roles). Every member checks the requester's permission at apply time, because the
 * requester may have lost the permission since the proposal.
 */
import {
  type AuthEnableResponse,
  type AuthenticateResponse,
  type AuthRoleGetResponse,
  type AuthRoleListResponse,
  type AuthStatusResponse,
  type AuthUserGetResponse,
  type AuthUserListResponse,
  authpb,
  emptyBytes,
  etcdError,
  etcdserverpb,
  type MessageType,
  type ResponseHeader,
} from "@etcd-ts/proto";
import type { Logger } from "../../ports/index.ts";
import { type Auth, type AuthRefusal, digestPrefix, type Requester, rootName, storedPassword } from "../auth/index.ts";

/** Requests that change users or roles, or enable or disable authentication. Their responses contain only a header. */
type ChangeField =
  | "authEnable"
  | "authDisable"
  | "authUserAdd"
  | "authUserDelete"
  | "authUserChangePassword"
  | "authUserGrantRole"
  | "authUserRevokeRole"
  | "authRoleAdd"
  | "authRoleDelete"
  | "authRoleGrantPermission"
  | "authRoleRevokePermission";

/** The response types of auth requests, by request field. */
export interface AuthResponses extends Record<ChangeField, AuthEnableResponse> {
  /** The response to a login. Its token is empty if signed tokens (JWT) are used instead of simple tokens. */
  authenticate: AuthenticateResponse;
  authStatus: AuthStatusResponse;
  authUserGet: AuthUserGetResponse;
  authUserList: AuthUserListResponse;
  authRoleGet: AuthRoleGetResponse;
  authRoleList: AuthRoleListResponse;
}

/** The user on whose behalf an entry was proposed, and the entry's index. */
export interface EntryOrigin extends Requester {
  readonly index: number;
}

/** The apply function for each auth request field. It throws an `EtcdError` to reject the request. */
export type AuthAppliers = {
  [Field in keyof AuthResponses]: (raw: Uint8Array, from: EntryOrigin) => AuthResponses[Field];
};

/** The logger and the response header factory that the appliers use. */
interface Reporting {
  readonly log: Logger;
  header(): ResponseHeader;
}

/** The permission reported for the `root` role, regardless of its grants. */
const everything: authpb.Permission = {
  permType: authpb.PermissionType.READWRITE,
  key: emptyBytes,
  rangeEnd: Uint8Array.of(0),
};

/** Creates the apply functions for all auth requests. */
export function createAuthAppliers(auth: Auth, reporting: Reporting): AuthAppliers {
  const { store, authorizer } = auth;
  const { header } = reporting;
  return {
    ...changesOfUsers(auth, reporting),
    ...changesOfRoles(auth, reporting),
    authenticate: (raw, { index }) => ({
      header: header(),
      token: authenticate(auth, etcdserverpb.InternalAuthenticateRequest.decode(raw), index),
    }),
    authStatus: () => ({ header: header(), enabled: store.isEnabled, authRevision: store.revision }),
    authUserGet: (raw, from) => {
      const { name } = etcdserverpb.AuthUserGetRequest.decode(raw);
      refuse(authorizer.refusalOfUserGet(from, name));
      const user = store.user(name);
      if (user === undefined) throw etcdError("userNotFound");
      return { header: header(), roles: [...user.roles] };
    },
    authRoleGet: (raw, from) => {
      const { role: name } = etcdserverpb.AuthRoleGetRequest.decode(raw);
      refuse(authorizer.refusalOfRoleGet(from, name));
      const role = store.role(name);
      if (role === undefined) throw etcdError("roleNotFound");
      return { header: header(), perm: name === rootName ? [everything] : [...role.keyPermission] };
    },
    authUserList: (_raw, from) => {
      refuse(authorizer.refusalUnlessRoot(from));
      return { header: header(), users: store.userNames() };
    },
    authRoleList: (_raw, from) => {
      refuse(authorizer.refusalUnlessRoot(from));
      return { header: header(), roles: store.roleNames() };
    },
  };
}

function changesOfUsers({ store, authorizer, tokens, clearPasswords }: Auth, reporting: Reporting) {
  const parts = { authorizer, ...reporting };
  const hashOf = ({ name, password, hashedPassword }: etcdserverpb.AuthUserChangePasswordRequest) =>
    password !== "" && hashedPassword === "" ? clearPasswords.take(name, password) : storedPassword(hashedPassword);
  return {
    authEnable: change(parts, etcdserverpb.AuthEnableRequest, {
      make: () => store.enable(),
      says: () => ["enabled authentication"],
    }),
    authDisable: change(parts, etcdserverpb.AuthDisableRequest, {
      make: () => {
        store.disable();
        tokens.clear();
        return undefined;
      },
      says: () => ["disabled authentication"],
    }),
    authUserAdd: change(parts, etcdserverpb.AuthUserAddRequest, {
      make: ({ options, ...request }) => {
        const noPassword = options?.noPassword === true;
        return store.addUser(request.name, { password: noPassword ? emptyBytes : hashOf(request), noPassword });
      },
      says: ({ name }) => ["added a user", { "user-name": name }],
    }),
    authUserDelete: change(parts, etcdserverpb.AuthUserDeleteRequest, {
      make: ({ name }) => store.deleteUser(name) ?? sendAway(tokens, name),
      says: ({ name }) => ["deleted a user", { "user-name": name }],
    }),
    authUserChangePassword: change(parts, etcdserverpb.AuthUserChangePasswordRequest, {
      make: (request) => store.changePassword(request.name, hashOf(request)) ?? sendAway(tokens, request.name),
      says: ({ name }) => ["changed a password of a user", { "user-name": name }],
    }),
    authUserGrantRole: change(parts, etcdserverpb.AuthUserGrantRoleRequest, {
      make: ({ user, role }) => store.grantRole(user, role),
      says: ({ user, role }) => ["granted a role to a user", { "user-name": user, "added-role-name": role }],
    }),
    authUserRevokeRole: change(parts, etcdserverpb.AuthUserRevokeRoleRequest, {
      make: ({ name, role }) => store.revokeRole(name, role),
      says: ({ name, role }) => ["revoked a role from a user", { "user-name": name, "revoked-role-name": role }],
    }),
  };
}

function changesOfRoles({ store, authorizer }: Auth, reporting: Reporting) {
  const parts = { authorizer, ...reporting };
  return {
    authRoleAdd: change(parts, etcdserverpb.AuthRoleAddRequest, {
      make: ({ name }) => store.addRole(name),
      says: ({ name }) => ["created a role", { "role-name": name }],
    }),
    authRoleDelete: change(parts, etcdserverpb.AuthRoleDeleteRequest, {
      make: ({ role }) => store.deleteRole(role),
      says: ({ role }) => ["deleted a role", { "role-name": role }],
    }),
    authRoleGrantPermission: change(parts, etcdserverpb.AuthRoleGrantPermissionRequest, {
      make: ({ name, perm }) => store.grantPermission(name, perm),
      says: ({ name }) => ["granted/updated a permission to a role", { "role-name": name }],
    }),
    authRoleRevokePermission: change(parts, etcdserverpb.AuthRoleRevokePermissionRequest, {
      make: ({ role, ...keys }) => store.revokePermission(role, keys),
      says: ({ role }) => ["revoked a permission on range", { "role-name": role }],
    }),
  };
}

/** Returns an apply function for a change that requires the `root` role. A successful change is logged. */
function change<Request>(
  { authorizer, log, header }: Pick<Auth, "authorizer"> & Reporting,
  codec: MessageType<Request>,
  { make, says }: { make(request: Request): AuthRefusal; says(request: Request): [string, Record<string, string>?] },
): (raw: Uint8Array, from: Requester) => AuthEnableResponse {
  return (raw, from) => {
    refuse(authorizer.refusalUnlessRoot(from));
    const request = codec.decode(raw);
    refuse(make(request));
    log.info(...says(request));
    return { header: header() };
  };
}

/**
 * Issues and returns a simple token for a user whose password was verified before the proposal. The token consists of
 * the entry's random part and the index of the previous entry. If the cluster uses signed tokens, the entry has no
 * random part, and this returns an empty string, because a token without a random part would be guessable. If
 * `password` holds a digest of the random part, the digest is used in its place. Older releases assign no token for
 * such an entry.
 */
function authenticate(
  { store, tokens }: Auth,
  { name, password, simpleToken, timeMs }: etcdserverpb.InternalAuthenticateRequest,
  index: number,
): string {
  if (!store.isEnabled) throw etcdError("authNotEnabled");
  const user = store.user(name);
  if (user === undefined || user.options?.noPassword === true) throw etcdError("authFailed");
  const prefix = simpleToken === "" && password.startsWith(digestPrefix) ? password : simpleToken;
  if (prefix === "") return "";
  const token = `${prefix}.${index - 1}`;
  tokens.assign(token, name, { index, timeMs });
  return token;
}

function sendAway(tokens: Auth["tokens"], name: string): undefined {
  tokens.forget(name);
}

/** Throws an `EtcdError` if `refusal` is set. */
function refuse(refusal: AuthRefusal): void {
  if (refusal !== undefined) throw etcdError(refusal);
}
