/**
 * Plans the requests that give a cluster the users and roles of a file. etcd has no transaction for them, so their
 * order matters.
 *
 * Invariant: after any request, a user has only access that they had before the first one, or have after the last one.
 * And they have all the access that they have at both times, if necessary through a temporary role.
 */
import { binaryText } from "../keys/index.ts";
import { type Access, isEffective, type Permission, readWrite, rootName, zeroKey } from "./access.ts";
import { commonAccess, coversAccess } from "./key-access.ts";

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

/** The changes of one role's permissions. */
interface RolePlan {
  /** Whether a user gives up the role, and must do so before it gets new access. */
  readonly isLeftFirst: boolean;
  readonly widenings: readonly AccessChange[];
  readonly narrowings: readonly AccessChange[];
  /** The access that the role gives without a gap, from the plan's first revocation on. */
  readonly steady: readonly Permission[];
}

/** The start of the names of temporary roles. Each plan deletes those that an interrupted one has left. */
const temporaryPrefix = "auth-apply-temporary-";
const everything: readonly Permission[] = [{ permType: readWrite, key: zeroKey, rangeEnd: zeroKey }];

/** Returns the changes in a safe order. Throws if a role is unknown, or if the caller would be locked out. */
export function planAccess(current: Access, wanted: Access, options: PlanOptions): AccessChange[] {
  const { prunes, newPasswords, callers } = options;
  checkPlan(current, wanted, options);

  const grants = [];
  const revocations = [];
  for (const [user, { roles: after }] of wanted.users) {
    const before = current.users.get(user)?.roles ?? [];
    for (const role of without(after, before)) grants.push({ action: "grant role", user, role } as const);
    for (const role of without(before, after)) revocations.push({ action: "revoke role", user, role } as const);
  }

  const left = new Set(revocations.map(({ role }) => role));
  const plans = new Map<string, RolePlan>();
  for (const role of wanted.roles.keys()) plans.set(role, planRole(role, { current, wanted, isLeft: left.has(role) }));
  const roles = [...plans.values()];
  const temporary = planTemporaryRoles(current, wanted, { plans, prunes });

  const added = (kind: keyof Access) => without(wanted[kind].keys(), current[kind].keys());
  const unlisted = (kind: keyof Access) => without(current[kind].keys(), [rootName, ...wanted[kind].keys()]);
  const deletedUsers = prunes ? unlisted("users") : [];
  const deletedRoles = [...unlisted("roles").filter((role) => isPruned(role, prunes)), ...temporary.names];
  const passwords = newPasswords.map((user) => ({ action: "set password", user }) as const);

  return [
    // Old credentials must not get new permissions.
    ...deletedUsers.map((user) => ({ action: "delete user", user }) as const),
    ...passwords.filter(({ user }) => !callers.includes(user)),

    ...temporary.changes,
    ...added("roles").map((role) => ({ action: "add role", role }) as const),
    ...roles.flatMap(({ isLeftFirst, widenings }) => (isLeftFirst ? [] : widenings)),
    ...added("users").map((user) => ({ action: "add user", user }) as const),
    ...grants.filter(({ role }) => !shrinks(plans.get(role))),

    // The users who leave a role must not get its new permissions.
    ...revocations.filter(({ role }) => plans.get(role)?.isLeftFirst),
    ...roles.flatMap(({ isLeftFirst, widenings }) => (isLeftFirst ? widenings : [])),

    // The users who join a role must not get its old permissions.
    ...roles.flatMap(({ narrowings }) => narrowings),
    ...grants.filter(({ role }) => shrinks(plans.get(role))),

    ...revocations.filter(({ role }) => !plans.get(role)?.isLeftFirst),
    ...deletedRoles.map((role) => ({ action: "delete role", role }) as const),
    // A new password ends the caller's login.
    ...passwords.filter(({ user }) => callers.includes(user)),
  ];
}

function shrinks(plan: RolePlan | undefined): boolean {
  return plan !== undefined && plan.narrowings.length > 0;
}

/** Returns whether a role that the file lacks is deleted. */
function isPruned(role: string, prunes: boolean): boolean {
  return role !== rootName && (prunes || role.startsWith(temporaryPrefix));
}

/**
 * Returns the changes that give temporary roles to the users whose access would have a gap, and those roles' names. Two
 * users who swap roles that both grow are an example: no order of the other changes is right for them.
 */
function planTemporaryRoles(
  current: Access,
  wanted: Access,
  { plans, prunes }: { plans: ReadonlyMap<string, RolePlan>; prunes: boolean },
): { names: string[]; changes: AccessChange[] } {
  const now = (role: string) => (role === rootName ? everything : (current.roles.get(role) ?? []));
  const later = (role: string) => wanted.roles.get(role) ?? (isPruned(role, prunes) ? [] : now(role));
  const steady = (role: string) => plans.get(role)?.steady ?? now(role);
  const names: string[] = [];
  const changes: AccessChange[] = [];
  let number = 0;

  for (const [user, { roles: before }] of current.users) {
    if (prunes && user !== rootName && !wanted.users.has(user)) continue;
    const after = wanted.users.get(user)?.roles ?? before;
    const heldMeanwhile = [
      ...before.filter((role) => after.includes(role) || !plans.get(role)?.isLeftFirst),
      ...after.filter((role) => !shrinks(plans.get(role))),
    ];
    const kept = commonAccess(before.flatMap(now), after.flatMap(later));
    if (coversAccess(heldMeanwhile.flatMap(steady), kept)) continue;

    let role: string;
    do role = `${temporaryPrefix}${++number}`;
    while (current.roles.has(role) || wanted.roles.has(role));

    names.push(role);
    changes.push({ action: "add role", role });
    for (const permission of byRange(kept).values()) changes.push({ action: "grant", role, permission });
    changes.push({ action: "grant role", user, role });
  }
  return { names, changes };
}

function checkPlan(current: Access, wanted: Access, { prunes, callers }: PlanOptions): void {
  const isKnown = (role: string) =>
    role === rootName || wanted.roles.has(role) || (!isPruned(role, prunes) && current.roles.has(role));
  for (const [user, { roles }] of wanted.users) {
    const unknown = roles.find((role) => !isKnown(role));
    if (unknown !== undefined) throw new Error(`the user ${user} has the role ${unknown}, which the file lacks`);
  }

  const isRootAdmin = ({ users }: Access) => users.get(rootName)?.roles.includes(rootName);
  if (isRootAdmin(current) && isRootAdmin(wanted) === false) throw new Error("the user root must have the role root");

  for (const caller of callers) {
    if (caller === rootName || !current.users.get(caller)?.roles.includes(rootName)) continue;
    if (wanted.users.get(caller)?.roles.includes(rootName) ?? !prunes) continue;
    throw new Error(`you are logged in as ${caller}, who would lose the role root: list that user with it`);
  }
}

/** Returns the changes that only add access to a role, and those that take some away. */
function planRole(role: string, access: { current: Access; wanted: Access; isLeft: boolean }): RolePlan {
  const current = access.current.roles.get(role) ?? [];
  const wanted = access.wanted.roles.get(role) ?? [];
  const before = byRange(current);
  const after = byRange(wanted);
  const uninterrupted = new Set(after.values());
  const widenings: AccessChange[] = [];
  const narrowings: AccessChange[] = [];

  for (const [range, permission] of after) {
    const old = before.get(range);
    if (old?.permType === permission.permType) continue;

    if (old === undefined || permission.permType === readWrite) {
      widenings.push({ action: "grant", role, permission });
      continue;
    }

    // A grant reliably replaces the range's permission only if no other permission starts at the same key.
    const sharing = [...current, ...wanted].filter(({ key }) => binaryText(key) === binaryText(old.key));
    if (sharing.length > 2) narrowings.push({ action: "revoke", role, permission: old });
    narrowings.push({ action: "grant", role, permission });
    if (sharing.length > 2 || old.permType !== readWrite) uninterrupted.delete(permission);
  }

  for (const [range, permission] of before)
    if (!after.has(range)) narrowings.push({ action: "revoke", role, permission });

  const isLeftFirst = access.isLeft && !coversAccess(current, wanted);
  const steady = isLeftFirst ? commonAccess(current, [...uninterrupted]) : [...uninterrupted];
  return { isLeftFirst, widenings, narrowings, steady };
}

/** Returns one permission for each range. Several permissions for the same range add up. */
function byRange(permissions: readonly Permission[]): Map<string, Permission> {
  const ranges = new Map<string, Permission>();
  for (const { permType, key, rangeEnd } of permissions.filter(isEffective)) {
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
