/** Authentication and role-based access control (RBAC): users, roles and permissions. */
import { authpb, services } from "@etcd-ts/proto";
import { checkRecord, checkString, oneOf } from "../arguments/index.ts";
import { KeySpace, type KeyTarget, serializable } from "../kv/index.ts";
import type { Caller, CallOptions } from "../rpc/index.ts";
import { type AdminCall, adminCall } from "./admin-call.ts";

const { Auth } = services;
const allKeys = new KeySpace("");
const permissionTypes = {
  read: authpb.PermissionType.READ,
  write: authpb.PermissionType.WRITE,
  readwrite: authpb.PermissionType.READWRITE,
} as const;
const checkPermissionType = oneOf(["read", "write", "readwrite"]);

/** A role's permission to read or write a key or a key range. */
export interface Permission {
  readonly type: keyof typeof permissionTypes;
  readonly key: Uint8Array;
  /** Exclusive end of the range: empty for a single key, a zero byte for no upper bound. */
  readonly rangeEnd: Uint8Array;
}

/** Manages authentication, users, roles and permissions (etcd's Auth service). */
export class Access {
  readonly #call: AdminCall;

  constructor(caller: Caller) {
    this.#call = adminCall(caller);
  }

  /** Enables authentication for the cluster. Requires a user `root` with the role `root`. */
  async enable(options?: CallOptions): Promise<void> {
    await this.#call(Auth.AuthEnable, {}, options);
  }

  /** Disables authentication, which gives every client full access. */
  async disable(options?: CallOptions): Promise<void> {
    await this.#call(Auth.AuthDisable, {}, options);
  }

  /** Returns whether authentication is enabled. */
  async isEnabled(options?: CallOptions): Promise<boolean> {
    return (await this.#call(Auth.AuthStatus, {}, options)).enabled;
  }

  /** Lists the names of all users. */
  async users(options?: CallOptions): Promise<readonly string[]> {
    return (await this.#call(Auth.UserList, {}, options)).users;
  }

  /** Adds a user. A user without a password can authenticate only with a client certificate. */
  async addUser(name: string, options: { readonly password?: string } & CallOptions = {}): Promise<void> {
    const noPassword = checkRecord(options, "options")["password"] === undefined;
    const password = noPassword ? "" : stringOption(options, "password");
    const request = { name: checkString(name, "name"), password, options: { noPassword } };
    await this.#call(Auth.UserAdd, request, options);
  }

  /** Deletes a user and invalidates the user's tokens. */
  async deleteUser(name: string, options?: CallOptions): Promise<void> {
    await this.#call(Auth.UserDelete, { name: checkString(name, "name") }, options);
  }

  /** Changes the password of a user. */
  async changePassword(name: string, options: { readonly password: string } & CallOptions): Promise<void> {
    const request = { name: checkString(name, "name"), password: stringOption(options, "password") };
    await this.#call(Auth.UserChangePassword, request, options);
  }

  /** Lists the roles of a user. */
  async rolesOf(user: string, options?: CallOptions): Promise<readonly string[]> {
    return (await this.#call(Auth.UserGet, { name: checkString(user, "user") }, options)).roles;
  }

  /** Grants a role to a user. */
  async grantRole(user: string, options: { readonly role: string } & CallOptions): Promise<void> {
    const request = { user: checkString(user, "user"), role: stringOption(options, "role") };
    await this.#call(Auth.UserGrantRole, request, options);
  }

  /** Revokes a role from a user. */
  async revokeRole(user: string, options: { readonly role: string } & CallOptions): Promise<void> {
    const request = { name: checkString(user, "user"), role: stringOption(options, "role") };
    await this.#call(Auth.UserRevokeRole, request, options);
  }

  /** Lists the names of all roles. */
  async roles(options?: CallOptions): Promise<readonly string[]> {
    return (await this.#call(Auth.RoleList, {}, options)).roles;
  }

  /** Adds a role without any permissions. */
  async addRole(name: string, options?: CallOptions): Promise<void> {
    await this.#call(Auth.RoleAdd, { name: checkString(name, "name") }, options);
  }

  /** Deletes a role and revokes it from all users. */
  async deleteRole(role: string, options?: CallOptions): Promise<void> {
    await this.#call(Auth.RoleDelete, { role: checkString(role, "role") }, options);
  }

  /** Lists the permissions of a role. */
  async permissionsOf(role: string, options?: CallOptions): Promise<readonly Permission[]> {
    const { perm } = await this.#call(Auth.RoleGet, { role: checkString(role, "role") }, options);
    const types = ["read", "write", "readwrite"] as const;
    return perm.map(({ permType, key, rangeEnd }) => serializable({ type: types[permType] ?? "read", key, rangeEnd }));
  }

  /** Grants a role a permission on a key or a range. The client's namespace is not applied to `target`. */
  async permit(
    role: string,
    options: { readonly type: Permission["type"]; readonly target: KeyTarget } & CallOptions,
  ): Promise<void> {
    const permType = permissionTypes[checkPermissionType(stringOption(options, "type"), "type")];
    const perm = authpb.Permission.create({ permType, ...allKeys.intervalOf(options.target) });
    await this.#call(Auth.RoleGrantPermission, { name: checkString(role, "role"), perm }, options);
  }

  /** Revokes the permission that was granted for exactly this key or range. The client's namespace is not applied. */
  async forbid(role: string, options: { readonly target: KeyTarget } & CallOptions): Promise<void> {
    const interval = allKeys.intervalOf(checkRecord(options, "options")["target"] as KeyTarget);
    await this.#call(Auth.RoleRevokePermission, { role: checkString(role, "role"), ...interval }, options);
  }
}

/** Returns a required string option, or throws a TypeError. */
function stringOption(options: unknown, name: string): string {
  return checkString(checkRecord(options, "options")[name], name);
}
