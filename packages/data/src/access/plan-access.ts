/**
 * Plans the requests that give a cluster the users and roles of a file. etcd has no transaction for them, so their
 * order matters.
 *
 * Invariant: after any request, a user has only access that they had before the first one, or have after the last one.
 * Where that allows it, access is granted before it is revoked, so that a change does not interrupt an application.
 */
import { binaryText } from "../keys/index.ts";
import { type Access, type Permission, rootName } from "./access.ts";

/** One request of etcd's Auth service. */
export type AccessChange =
  | { readonly action: "add user" | "delete user" | "set password"; readonly user: string }
  | { readonly action: "add role" | "delete role"; readonly role: string }
  | { readonly action: "grant role" | "revoke role"; readonly user: string; readonly role: string }
  | { readonly action: "grant" | "revoke"; readonly role: string; readonly permission: Permission };

interface PlanOptions {
  /** Whether to delete the users and roles that the file lacks, except `root`. */
  readonly prunes: boolean;
  /** The existing users whose password differs from the file's. */
  readonly newPasswords: readonly string[];
  /** The names under which the requests may be sent. Such a user must not lose the role `root`. */
  readonly callers: readonly string[];
}

const readWrite = 2;

/** Returns the changes in a safe order. Throws if a role is unknown, or if the caller would be locked out. */
export function planAccess(current: Access, wanted: Access, options: PlanOptions): AccessChange[] {
  const { prunes, newPasswords, callers } = options;
  checkPlan(current, wanted, options);

  const roles = [...wanted.roles].map(([role, permissions]) => planRole(role, current.roles.get(role), permissions));
  const growing = new Set(roles.filter(({ grows }) => grows).map(({ role }) => role));
  const shrinking = new Set(roles.filter(({ narrowings }) => narrowings.length > 0).map(({ role }) => role));

  const grants = [];
  const revocations = [];
  for (const [user, { roles: after }] of wanted.users) {
    const before = current.users.get(user)?.roles ?? [];
    for (const role of without(after, before)) grants.push({ action: "grant role", user, role } as const);
    for (const role of without(before, after)) revocations.push({ action: "revoke role", user, role } as const);
  }

  const added = (kind: keyof Access) => without(wanted[kind].keys(), current[kind].keys());
  const pruned = (kind: keyof Access) =>
    prunes ? without(current[kind].keys(), [rootName, ...wanted[kind].keys()]) : [];
  const passwords = newPasswords.map((user) => ({ action: "set password", user }) as const);

  return [
    // Old credentials, and the users who leave a role, must not get its new permissions.
    ...pruned("users").map((user) => ({ action: "delete user", user }) as const),
    ...passwords.filter(({ user }) => !callers.includes(user)),
    ...revocations.filter(({ role }) => growing.has(role)),

    ...added("roles").map((role) => ({ action: "add role", role }) as const),
    ...roles.flatMap(({ widenings }) => widenings),
    ...added("users").map((user) => ({ action: "add user", user }) as const),
    ...grants.filter(({ role }) => !shrinking.has(role)),

    // The users who join a role must not get its old permissions.
    ...roles.flatMap(({ narrowings }) => narrowings),
    ...grants.filter(({ role }) => shrinking.has(role)),

    ...revocations.filter(({ role }) => !growing.has(role)),
    ...pruned("roles").map((role) => ({ action: "delete role", role }) as const),
    // A new password ends the caller's login.
    ...passwords.filter(({ user }) => callers.includes(user)),
  ];
}

function checkPlan(current: Access, wanted: Access, { prunes, callers }: PlanOptions): void {
  const isKnown = (role: string) => role === rootName || wanted.roles.has(role) || (!prunes && current.roles.has(role));
  for (const [user, { roles }] of wanted.users) {
    const unknown = roles.find((role) => !isKnown(role));
    if (unknown !== undefined) throw new Error(`the user ${user} has the role ${unknown}, which the file lacks`);
  }

  for (const caller of callers) {
    if (caller === rootName || !current.users.get(caller)?.roles.includes(rootName)) continue;
    if (wanted.users.get(caller)?.roles.includes(rootName) ?? !prunes) continue;
    throw new Error(`you are logged in as ${caller}, who would lose the role root: list that user with it`);
  }
}

/** Returns the changes that only add access to a role, and those that take some away. */
function planRole(role: string, current: readonly Permission[] | undefined, wanted: readonly Permission[]) {
  const before = byRange(current ?? []);
  const after = byRange(wanted);
  const widenings: AccessChange[] = [];
  const narrowings: AccessChange[] = [];
  let grows = false;

  for (const [range, permission] of after) {
    const old = before.get(range);
    if (old?.permType === permission.permType) continue;
    grows ||= old?.permType !== readWrite;

    if (old === undefined || permission.permType === readWrite) {
      widenings.push({ action: "grant", role, permission });
      continue;
    }

    // A grant reliably replaces the range's permission only if no other permission starts at the same key.
    const sharing = [...(current ?? []), ...wanted].filter(({ key }) => binaryText(key) === binaryText(old.key));
    if (sharing.length > 2) narrowings.push({ action: "revoke", role, permission: old });
    narrowings.push({ action: "grant", role, permission });
  }

  for (const [range, permission] of before)
    if (!after.has(range)) narrowings.push({ action: "revoke", role, permission });
  return { role, grows, widenings, narrowings };
}

/** Returns one permission for each range. Several permissions for the same range add up. */
function byRange(permissions: readonly Permission[]): Map<string, Permission> {
  const ranges = new Map<string, Permission>();
  for (const { permType, key, rangeEnd } of permissions) {
    const range = `${key.join()} ${rangeEnd.join()}`;
    const earlierType = ranges.get(range)?.permType ?? permType;
    ranges.set(range, { permType: earlierType === permType ? permType : readWrite, key, rangeEnd });
  }
  return ranges;
}

function without(names: Iterable<string>, others: Iterable<string>): string[] {
  const excluded = new Set(others);
  return [...names].filter((name) => !excluded.has(name));
}
