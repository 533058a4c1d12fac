/** A user's permissions, which decide which actions the page offers. The member still authorizes every request. */
import type { ByteString } from "../lib/byte-string.ts";
import type { Permission, Users } from "./users.ts";

/** The role that may do everything. */
export const rootRole = "root";

/** The combined permissions of one user. */
export class Permissions {
  /** Whether everything is allowed, as for `root` or while authentication is disabled. */
  readonly isUnlimited: boolean;
  readonly roles: readonly string[];
  readonly granted: readonly Permission[];

  constructor({ roles, granted }: { readonly roles: readonly string[]; readonly granted: readonly Permission[] }) {
    this.roles = roles;
    this.granted = granted;
    this.isUnlimited = roles.includes(rootRole);
  }

  /** Returns whether the user may write a key. */
  mayWrite(key: ByteString): boolean {
    return this.isUnlimited || this.granted.some((one) => one.kind !== "read" && holds(one, key));
  }

  /** The granted ranges that the user may read, sorted by start key. */
  get readable(): readonly Permission[] {
    const ranges = this.granted.filter(({ kind }) => kind !== "write");
    return ranges.sort((left, right) => (left.key < right.key ? -1 : 1));
  }
}

/** The permissions of every client while authentication is disabled. */
export const allPermissions = new Permissions({ roles: [rootRole], granted: [] });

/** Empty permissions, which the page uses until the user's real permissions are loaded. */
export const noPermissions = new Permissions({ roles: [], granted: [] });

/** Fetches a user's permissions; every user may read their own. */
export async function permissionsOf(
  users: Pick<Users, "rolesOf" | "permissionsOf">,
  name: string,
): Promise<Permissions> {
  const roles = await users.rolesOf(name);
  if (roles.includes(rootRole)) return new Permissions({ roles, granted: [] });
  const granted = await Promise.all(roles.map((role) => users.permissionsOf(role)));
  return new Permissions({ roles, granted: granted.flat() });
}

function holds({ key: first, rangeEnd }: Permission, key: ByteString): boolean {
  if (rangeEnd === "") return key === first;
  return key >= first && (rangeEnd === "\0" || key < rangeEnd);
}
