/** The dashboard's client for the users, roles and permissions of the v3 API. */
import type { ByteString } from "../lib/byte-string.ts";
import type { Connection } from "./connection.ts";

/** The keys that a role grants access to: one key, or the range from `key` to before `rangeEnd`. */
export interface Permission {
  readonly kind: "read" | "write" | "readwrite";
  readonly key: ByteString;
  /** The exclusive end of the range. It is empty for a single key, and one zero byte for all keys from `key` on. */
  readonly rangeEnd: ByteString;
}

interface RawPermission {
  readonly permType?: "WRITE" | "READWRITE";
  readonly key?: string;
  readonly range_end?: string;
}

/** Reads and changes users, roles and permissions. */
export class Users {
  readonly #connection: Connection;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Logs in with a user name and password, and returns the auth token. */
  async logIn(name: string, password: string): Promise<string> {
    const { token } = await this.#ask<{ token: string }>("authenticate", { name, password });
    return token;
  }

  /** Returns whether authentication is enabled. */
  async isEnabled(): Promise<boolean> {
    return (await this.#ask<{ enabled?: boolean }>("status")).enabled ?? false;
  }

  /** Enables authentication; needs a user `root` with the role `root`. */
  async enable(): Promise<void> {
    await this.#ask("enable");
  }

  /** Disables authentication for the whole cluster. */
  async disable(): Promise<void> {
    await this.#ask("disable");
  }

  /** Returns the names of all users. */
  async users(): Promise<readonly string[]> {
    return (await this.#ask<{ users?: string[] }>("user/list")).users ?? [];
  }

  /** Returns the roles of a user. */
  async rolesOf(name: string): Promise<readonly string[]> {
    return (await this.#ask<{ roles?: string[] }>("user/get", { name })).roles ?? [];
  }

  async addUser(name: string, password: string): Promise<void> {
    await this.#ask("user/add", { name, password });
  }

  async deleteUser(name: string): Promise<void> {
    await this.#ask("user/delete", { name });
  }

  async changePassword(name: string, password: string): Promise<void> {
    await this.#ask("user/changepw", { name, password });
  }

  async grantRole(name: string, role: string): Promise<void> {
    await this.#ask("user/grant", { user: name, role });
  }

  async revokeRole(name: string, role: string): Promise<void> {
    await this.#ask("user/revoke", { name, role });
  }

  /** Returns the names of all roles. */
  async roles(): Promise<readonly string[]> {
    return (await this.#ask<{ roles?: string[] }>("role/list")).roles ?? [];
  }

  /** Returns the permissions that a role grants. */
  async permissionsOf(role: string): Promise<readonly Permission[]> {
    const { perm = [] } = await this.#ask<{ perm?: RawPermission[] }>("role/get", { role });
    return perm.map(({ permType = "READ", key = "", range_end = "" }) => ({
      kind: permType.toLowerCase() as Permission["kind"],
      key: atob(key),
      rangeEnd: atob(range_end),
    }));
  }

  async addRole(name: string): Promise<void> {
    await this.#ask("role/add", { name });
  }

  async deleteRole(role: string): Promise<void> {
    await this.#ask("role/delete", { role });
  }

  async grantPermission(role: string, { kind, key, rangeEnd }: Permission): Promise<void> {
    const perm = { permType: kind.toUpperCase(), key: btoa(key), range_end: btoa(rangeEnd) };
    await this.#ask("role/grant", { name: role, perm });
  }

  async revokePermission(role: string, { key, rangeEnd }: Permission): Promise<void> {
    await this.#ask("role/revoke", { role, key: btoa(key), range_end: btoa(rangeEnd) });
  }

  #ask<T = unknown>(path: string, body: object = {}): Promise<T> {
    return this.#connection.ask<T>(`api/v3/auth/${path}`, { body });
  }
}
