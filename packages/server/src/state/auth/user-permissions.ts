/**
 * The keys that one user may read and write: the permissions of all their roles, merged. Adjacent intervals become one,
 * so that a range over both is allowed, as in etcd.
 */
import { authpb } from "@etcd-ts/proto";
import { IntervalSet, intervalOf } from "../mvcc/index.ts";

const { READ, WRITE, READWRITE } = authpb.PermissionType;

/** The kinds of access to keys. */
export type Access = "read" | "write";

/** The merged read and write permissions of all of one user's roles. */
export class UserPermissions {
  /** Whether the user has the role `root`, which allows everything. */
  readonly isRoot: boolean;
  readonly #allowed: Readonly<Record<Access, IntervalSet>> = { read: new IntervalSet(), write: new IntervalSet() };

  constructor(roles: readonly string[], permissionsOf: (role: string) => readonly authpb.Permission[]) {
    this.isRoot = roles.includes("root");
    for (const role of roles) for (const permission of permissionsOf(role)) this.#add(permission);
  }

  /** Returns whether this access is allowed to every key in the range of `key` and `rangeEnd`. */
  allows(access: Access, { key, rangeEnd }: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array }): boolean {
    if (this.isRoot) return true;
    const allowed = this.#allowed[access];
    return rangeEnd.length === 0 ? allowed.contains(key) : allowed.covers(intervalOf(key, rangeEnd));
  }

  #add({ permType, key, rangeEnd }: authpb.Permission): void {
    // Releases before 3.5 accepted permissions without a key, which allow nothing.
    if (key.length === 0) return;
    const interval = intervalOf(key, rangeEnd);
    if (permType === READ || permType === READWRITE) this.#allowed.read.add(interval);
    if (permType === WRITE || permType === READWRITE) this.#allowed.write.add(interval);
  }
}
