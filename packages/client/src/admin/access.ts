/**
 * Users, their roles, and what the roles may do.
 */
import { authpb, services } from "@etcd-ts/proto";
import { checkRecord, checkString, oneOf } from "../arguments/index.ts";
import { KeySpace, type KeyTarget } from "../kv/index.ts";
import type { Caller, CallOptions } from "../rpc/index.ts";

const { Auth } = services;
const allKeys = new KeySpace("");
const permissionTypes = {
  read: authpb.PermissionType.READ,
  write: authpb.PermissionType.WRITE,
  readwrite: authpb.PermissionType.READWRITE,
} as const;
const checkPermissionType = oneOf(["read", "write", "readwrite"]);

/** A role may do this with these keys. */
export interface Permission {
  readonly type: keyof typeof permissionTypes;
  readonly key: Uint8Array;
  /** End of the range, without; empty for the one key, a zero byte for no end. */
  readonly rangeEnd: Uint8Array;
}

/** Decides who may do what. */
export class Access {
  readonly #caller: Caller;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Asks everybody for a name and password from now on. There must be a user `root` with the role `root`. */
  async enable(options?: CallOptions): Promise<void> {
    await this.#caller.call(Auth.AuthEnable, {}, options);
  }

  /** Lets everybody do everything again. */
  async disable(options?: CallOptions): Promise<void> {
    await this.#caller.call(Auth.AuthDisable, {}, options);
  }

  /** Tells whether users must say who they are. */
  async isEnabled(options?: CallOptions): Promise<boolean> {
    return (await this.#caller.call(Auth.AuthStatus, {}, options)).enabled;
  }

  /** Lists the names of all users. */
  async users(options?: CallOptions): Promise<readonly string[]> {
    return (await this.#caller.call(Auth.UserList, {}, options)).users;
  }

  /** Adds a user; without a password, one that is known by its certificate. */
  async addUser(name: string, options: { readonly password?: string } & CallOptions = {}): Promise<void> {
    const noPassword = checkRecord(options, "options")["password"] === undefined;
    const password = noPassword ? "" : stringOption(options, "password");
    const request = { name: checkString(name, "name"), password, options: { noPassword } };
    await this.#caller.call(Auth.UserAdd, request, options);
  }

  /** Removes a user; its tokens are worth nothing from then on. */
  async deleteUser(name: string, options?: CallOptions): Promise<void> {
    await this.#caller.call(Auth.UserDelete, { name: checkString(name, "name") }, options);
  }

  /** Gives a user another password. */
  async changePassword(name: string, options: { readonly password: string } & CallOptions): Promise<void> {
    const request = { name: checkString(name, "name"), password: stringOption(options, "password") };
    await this.#caller.call(Auth.UserChangePassword, request, options);
  }

  /** Lists the roles of a user. */
  async rolesOf(user: string, options?: CallOptions): Promise<readonly string[]> {
    return (await this.#caller.call(Auth.UserGet, { name: checkString(user, "user") }, options)).roles;
  }

  /** Gives a user a role. */
  async grantRole(user: string, options: { readonly role: string } & CallOptions): Promise<void> {
    const request = { user: checkString(user, "user"), role: stringOption(options, "role") };
    await this.#caller.call(Auth.UserGrantRole, request, options);
  }

  /** Takes a role from a user. */
  async revokeRole(user: string, options: { readonly role: string } & CallOptions): Promise<void> {
    const request = { name: checkString(user, "user"), role: stringOption(options, "role") };
    await this.#caller.call(Auth.UserRevokeRole, request, options);
  }

  /** Lists the names of all roles. */
  async roles(options?: CallOptions): Promise<readonly string[]> {
    return (await this.#caller.call(Auth.RoleList, {}, options)).roles;
  }

  /** Adds a role that may do nothing yet. */
  async addRole(name: string, options?: CallOptions): Promise<void> {
    await this.#caller.call(Auth.RoleAdd, { name: checkString(name, "name") }, options);
  }

  /** Removes a role from everybody who has it. */
  async deleteRole(role: string, options?: CallOptions): Promise<void> {
    await this.#caller.call(Auth.RoleDelete, { role: checkString(role, "role") }, options);
  }

  /** Lists what a role may do. */
  async permissionsOf(role: string, options?: CallOptions): Promise<readonly Permission[]> {
    const { perm } = await this.#caller.call(Auth.RoleGet, { role: checkString(role, "role") }, options);
    const types = ["read", "write", "readwrite"] as const;
    return perm.map(({ permType, key, rangeEnd }) => ({ type: types[permType] ?? "read", key, rangeEnd }));
  }

  /** Lets a role read or write a key or a range. Keys are whole here, whatever the namespace. */
  async permit(
    role: string,
    options: { readonly type: Permission["type"]; readonly target: KeyTarget } & CallOptions,
  ): Promise<void> {
    const permType = permissionTypes[checkPermissionType(stringOption(options, "type"), "type")];
    const perm = authpb.Permission.create({ permType, ...allKeys.intervalOf(options.target) });
    await this.#caller.call(Auth.RoleGrantPermission, { name: checkString(role, "role"), perm }, options);
  }

  /** Takes back what a role was permitted with the same key or range. */
  async forbid(role: string, options: { readonly target: KeyTarget } & CallOptions): Promise<void> {
    const interval = allKeys.intervalOf(checkRecord(options, "options")["target"] as KeyTarget);
    await this.#caller.call(Auth.RoleRevokePermission, { role: checkString(role, "role"), ...interval }, options);
  }
}

/** Returns an option that is required. */
function stringOption(options: unknown, name: string): string {
  return checkString(checkRecord(options, "options")[name], name);
}
