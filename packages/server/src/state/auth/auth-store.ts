/**
 * Users, roles, and whether authentication is enabled. This is replicated state: only committed entries change it, and
 * it uses no time or randomness. It is stored as in etcd: the buckets `authUsers` and `authRoles` hold `authpb`
 * messages by name, and bucket `auth` holds `authEnabled` (one byte) and `authRevision` (eight bytes, big endian).
 *
 * Invariants: every change of a user or role, and disabling authentication, increments the auth revision; a rejected
 * request changes nothing. While authentication is enabled, there is a user `root` with the role `root`. Source: etcd's
 * server/auth.
 *
 * The exception is `settlePassword`, which stores a hash that this member computed, after the entry and without a new
 * revision.
 */

import { authpb, type EtcdErrorCode, emptyBytes, encodeText } from "@etcd-ts/proto";
import { compareBytes, equalBytes } from "../../lib/bytes.ts";
import { sha1Prefix64 } from "../../lib/sha1.ts";
import { type Backend, buckets } from "../../ports/index.ts";
import { NamedRecords, nameBytesMax } from "./named-records.ts";
import { UserPermissions } from "./user-permissions.ts";

/**
 * The name of both the root user, which must exist while authentication is enabled, and the role that has all
 * permissions.
 */
export const rootName = "root";

const surrogateOrAbove = /[\ud800-\uffff]/;

const enabledKey = (): Uint8Array => encodeText("authEnabled");
const revisionKey = (): Uint8Array => encodeText("authRevision");

/** Why a change was rejected; undefined if it was made or was a no-op. */
export type AuthRefusal = EtcdErrorCode | undefined;

/** A password hash; undefined if the request did not contain a valid one. */
export type StoredPassword = Uint8Array | undefined;

export class AuthStore {
  readonly #backend: Backend;
  readonly #users: NamedRecords<authpb.User>;
  readonly #roles: NamedRecords<authpb.Role>;
  /** A cache of each user's permissions, computed on first use after a change. */
  readonly #permissions = new Map<string, UserPermissions>();
  /** The stamp of each password hash, which is never modified. Every change checks the stamp of every open watch. */
  readonly #stamps = new WeakMap<Uint8Array, string>();
  readonly #onChange: (() => void)[] = [];
  #isEnabled = false;
  #revision = 0;

  /**
   * Loads the users, roles and auth settings from the backend. Throws a `DecodeError` if a record cannot be decoded.
   */
  constructor({ backend }: { readonly backend: Backend }) {
    this.#backend = backend;
    this.#users = new NamedRecords(backend, { bucket: buckets.authUsers, codec: authpb.User });
    this.#roles = new NamedRecords(backend, { bucket: buckets.authRoles, codec: authpb.Role });
    this.reload();
  }

  /** Reloads everything after a snapshot has replaced the backend's content. */
  reload(): void {
    this.#users.reload();
    this.#roles.reload();
    this.#permissions.clear();
    this.#isEnabled = this.#backend.get(buckets.auth, enabledKey())?.[0] === 1;
    const revision = this.#backend.get(buckets.auth, revisionKey());
    // A fresh store is at auth revision 1, as in etcd. Members that started from different values would disagree
    // forever.
    if (revision === undefined) this.#setRevision(1);
    else this.#revision = Number(new DataView(revision.buffer, revision.byteOffset).getBigUint64(0));
    this.#notify();
  }

  /** Calls `run` after each change, by an entry or a snapshot, before any later entry is applied. */
  onChange(run: () => void): void {
    this.#onChange.push(run);
  }

  /** Like `onChange`, but only for a change that enables authentication. */
  onEnabled(run: () => void): void {
    let wasEnabled = this.#isEnabled;
    this.onChange(() => {
      if (this.#isEnabled && !wasEnabled) run();
      wasEnabled = this.#isEnabled;
    });
  }

  /** Whether requests are authenticated and authorized. */
  get isEnabled(): boolean {
    return this.#isEnabled;
  }

  /** The auth revision, which every change of a user or role increments. */
  get revision(): number {
    return this.#revision;
  }

  user(name: string): Readonly<authpb.User> | undefined {
    return this.#users.get(name);
  }

  /**
   * Returns a text that changes together with a user's password. It is a digest of the salted hash, and does not help
   * to guess the password.
   */
  passwordStampOf(name: string): string {
    const password = this.#users.get(name)?.password ?? emptyBytes;
    const stamp = this.#stamps.get(password) ?? sha1Prefix64(password).toString(16);
    this.#stamps.set(password, stamp);
    return stamp;
  }

  role(name: string): Readonly<authpb.Role> | undefined {
    return this.#roles.get(name);
  }

  /** Returns the names of all users, sorted bytewise. */
  userNames(): string[] {
    return this.#users.names();
  }

  /** Returns the names of all roles, sorted bytewise. */
  roleNames(): string[] {
    return this.#roles.names();
  }

  /** Returns a user's permissions, or undefined for an unknown user. */
  permissionsOf(name: string): UserPermissions | undefined {
    const known = this.#permissions.get(name);
    if (known !== undefined) return known;
    const user = this.#users.get(name);
    if (user === undefined) return undefined;
    const permissions = new UserPermissions(user.roles, (role) => this.#roles.get(role)?.keyPermission ?? []);
    this.#permissions.set(name, permissions);
    return permissions;
  }

  enable(): AuthRefusal {
    if (this.#isEnabled) return undefined;
    const root = this.#users.get(rootName);
    if (root === undefined) return "rootUserNotExist";
    if (!root.roles.includes(rootName)) return "rootRoleNotExist";
    this.#setEnabled(true);
    this.#notify();
    return undefined;
  }

  disable(): void {
    if (!this.#isEnabled) return;
    this.#setEnabled(false);
    this.#changed();
  }

  /** Adds a user with a password hash. A `noPassword` user cannot log in, but can authenticate with a certificate. */
  addUser(name: string, { password, noPassword }: { password: StoredPassword; noPassword: boolean }): AuthRefusal {
    if (name === "") return "userEmpty";
    if (this.#users.get(name) !== undefined) return "userAlreadyExist";
    if (password === undefined) return "noPasswordUser";
    const bytes = encodeText(name);
    if (bytes.length > nameBytesMax) return "invalidAuthMgmt";
    this.#users.put({ name: bytes, password, roles: [], options: { noPassword } });
    return this.#changed();
  }

  deleteUser(name: string): AuthRefusal {
    if (this.#isEnabled && name === rootName) return "invalidAuthMgmt";
    if (this.#users.get(name) === undefined) return "userNotFound";
    this.#users.delete(name);
    return this.#changed();
  }

  /** Replaces a user's password hash. A user created without a password keeps none. */
  changePassword(name: string, password: StoredPassword): AuthRefusal {
    const user = this.#users.get(name);
    if (user === undefined) return "userNotFound";
    const hash = user.options?.noPassword === true ? emptyBytes : password;
    if (hash === undefined) return "noPasswordUser";
    this.#users.put({ ...user, password: hash });
    return this.#changed();
  }

  /**
   * Replaces the placeholder `place` with a password's hash, unless the password has changed since. The auth revision
   * stays the same.
   */
  settlePassword(name: string, place: Uint8Array, password: Uint8Array): void {
    const user = this.#users.get(name);
    if (user?.password === place) this.#users.put({ ...user, password });
  }

  /** Grants a role. The role `root` can be granted even if it has not been added. */
  grantRole(name: string, role: string): AuthRefusal {
    const user = this.#users.get(name);
    if (user === undefined) return "userNotFound";
    if (role !== rootName && this.#roles.get(role) === undefined) return "roleNotFound";
    if (user.roles.includes(role)) return undefined;
    const roles = [...user.roles, role].sort(compareAsUtf8);
    this.#users.put({ ...user, roles });
    return this.#changed();
  }

  revokeRole(name: string, role: string): AuthRefusal {
    if (this.#isEnabled && name === rootName && role === rootName) return "invalidAuthMgmt";
    const user = this.#users.get(name);
    if (user === undefined) return "userNotFound";
    if (!user.roles.includes(role)) return "roleNotGranted";
    this.#users.put(withoutRole(user, role));
    return this.#changed();
  }

  addRole(name: string): AuthRefusal {
    if (name === "") return "roleEmpty";
    if (this.#roles.get(name) !== undefined) return "roleAlreadyExist";
    const bytes = encodeText(name);
    if (bytes.length > nameBytesMax) return "invalidAuthMgmt";
    this.#roles.put({ name: bytes, keyPermission: [] });
    return this.#changed();
  }

  /** Deletes a role and revokes it from every user. */
  deleteRole(name: string): AuthRefusal {
    if (this.#isEnabled && name === rootName) return "invalidAuthMgmt";
    if (this.#roles.get(name) === undefined) return "roleNotFound";
    this.#roles.delete(name);
    for (const user of this.#users.all()) if (user.roles.includes(name)) this.#users.put(withoutRole(user, name));
    return this.#changed();
  }

  /**
   * Grants a permission to the role `name`. An existing permission for the same range is replaced, but only if it is
   * the role's first permission with that start key.
   */
  grantPermission(name: string, permission: authpb.Permission | undefined): AuthRefusal {
    if (permission === undefined) return "permissionNotGiven";
    if (!isGrantable(permission)) return "invalidAuthMgmt";
    const role = this.#roles.get(name);
    if (role === undefined) return "roleNotFound";
    const { permType } = permission;
    // Copy, because the decoded key is a view that would keep the whole entry in memory.
    const key = permission.key.slice();
    const rangeEnd = permission.rangeEnd.slice();
    const keyPermission = [...role.keyPermission];
    const first = keyPermission.findIndex((one) => compareBytes(one.key, key) >= 0);
    const isKnown = first >= 0 && isFor(keyPermission[first]!, permission);
    const behind = keyPermission.findIndex((one) => compareBytes(one.key, key) > 0);
    const at = isKnown ? first : behind < 0 ? keyPermission.length : behind;
    keyPermission.splice(at, isKnown ? 1 : 0, { permType, key, rangeEnd });
    this.#roles.put({ name: role.name, keyPermission });
    return this.#changed();
  }

  revokePermission(name: string, keys: Pick<authpb.Permission, "key" | "rangeEnd">): AuthRefusal {
    const role = this.#roles.get(name);
    if (role === undefined) return "roleNotFound";
    const keyPermission = role.keyPermission.filter((one) => !isFor(one, keys));
    if (keyPermission.length === role.keyPermission.length) return "permissionNotGranted";
    this.#roles.put({ name: role.name, keyPermission });
    return this.#changed();
  }

  #setEnabled(isEnabled: boolean): void {
    this.#isEnabled = isEnabled;
    this.#backend.put(buckets.auth, enabledKey(), Uint8Array.of(isEnabled ? 1 : 0));
  }

  #notify(): void {
    for (const run of this.#onChange) run();
  }

  #changed(): undefined {
    this.#permissions.clear();
    this.#setRevision(this.#revision + 1);
    this.#notify();
  }

  #setRevision(revision: number): void {
    this.#revision = revision;
    const bytes = new Uint8Array(8);
    new DataView(bytes.buffer).setBigUint64(0, BigInt(revision));
    this.#backend.put(buckets.auth, revisionKey(), bytes);
  }
}

/** Compares two names by their UTF-8 bytes. Below the surrogates, that is the order of their UTF-16 code units. */
function compareAsUtf8(a: string, b: string): number {
  if (surrogateOrAbove.test(a) && surrogateOrAbove.test(b)) return compareBytes(encodeText(a), encodeText(b));
  return a < b ? -1 : Number(a > b);
}

function withoutRole(user: authpb.User, role: string): authpb.User {
  return { ...user, roles: user.roles.filter((one) => one !== role) };
}

function isFor(one: authpb.Permission, { key, rangeEnd }: Pick<authpb.Permission, "key" | "rangeEnd">): boolean {
  return equalBytes(one.key, key) && equalBytes(one.rangeEnd, rangeEnd);
}

/**
 * Returns whether a permission is valid: a single key, a range whose end is after its start, or an open-ended range.
 */
function isGrantable({ key, rangeEnd }: authpb.Permission): boolean {
  if (key.length === 0) return false;
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
  return rangeEnd.length === 0 || isOpen || compareBytes(key, rangeEnd) < 0;
}
