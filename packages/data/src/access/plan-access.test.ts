import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import type { Access, Permission } from "./access.ts";
import { type AccessChange, planAccess } from "./plan-access.ts";

const options = { prunes: true, newPasswords: [], callers: [] };
const permissionOf = (permType: 0 | 1 | 2, start: number, length: number): Permission => ({
  permType,
  key: Uint8Array.of(start),
  rangeEnd: Uint8Array.of(start + length),
});

function accessOf(roles: Record<string, Permission[]>, users: Record<string, string[]>): Access {
  const withKnownRoles = Object.entries(users).map(
    ([name, held]) => [name, { roles: held.filter((role) => role in roles || role === "root") }] as const,
  );
  return { roles: new Map(Object.entries(roles)), users: new Map(withKnownRoles) };
}

/** Applies a change as etcd does, where a grant replaces only the first permission with its start key. */
function applied(access: Access, change: AccessChange): Access {
  const roles = Object.fromEntries([...access.roles].map(([name, permissions]) => [name, [...permissions]]));
  const users = Object.fromEntries([...access.users].map(([name, user]) => [name, [...user.roles]]));

  if (change.action === "add user") users[change.user] = [];
  if (change.action === "delete user") delete users[change.user];
  if (change.action === "add role") roles[change.role] = [];
  if (change.action === "delete role") delete roles[change.role];
  if (change.action === "grant role") users[change.user]!.push(change.role);
  if (change.action === "revoke role") users[change.user] = users[change.user]!.filter((one) => one !== change.role);
  if ("permission" in change) {
    const { key, rangeEnd } = change.permission;
    const held = roles[change.role]!;
    const isSame = (one?: Permission) => one?.key[0] === key[0] && one?.rangeEnd[0] === rangeEnd[0];
    const first = held.findIndex((one) => one.key[0] === key[0]);
    if (change.action === "revoke") roles[change.role] = held.filter((one) => !isSame(one));
    else held[isSame(held[first]) ? first : held.length] = change.permission;
  }
  return accessOf(roles, users);
}

/** Returns one text for each user, key and operation that is allowed. */
function rightsOf({ roles, users }: Access): Set<string> {
  const rights = new Set<string>();
  for (const [user, { roles: held }] of users)
    for (const { permType, key, rangeEnd } of held.flatMap((role) => roles.get(role) ?? []))
      for (let at = key[0]!; at < rangeEnd[0]!; at++)
        for (const type of permType === 2 ? [0, 1] : [permType]) rights.add(`${user} ${type} ${at}`);
  return rights;
}

test("a plan reaches the file's access, grants nothing else on the way, and is empty the second time", () => {
  const small = fc.integer({ min: 1, max: 2 });
  const permission = fc.tuple(fc.constantFrom(0, 1, 2), small, small).map((parts) => permissionOf(...parts));
  const roles = fc.dictionary(fc.constantFrom("r", "s"), fc.array(permission, { maxLength: 3 }));
  const users = fc.dictionary(fc.constantFrom("u", "v"), fc.subarray(["r", "s"]));
  const access = fc.tuple(roles, users).map((parts) => accessOf(...parts));

  const property = fc.property(access, access, (current, wanted) => {
    const allowed = new Set([...rightsOf(current), ...rightsOf(wanted)]);
    let state = current;
    for (const change of planAccess(current, wanted, options)) {
      state = applied(state, change);
      for (const right of rightsOf(state)) assert.ok(allowed.has(right), right);
    }
    assert.deepEqual(rightsOf(state), rightsOf(wanted));
    assert.deepEqual(planAccess(state, wanted, options), []);
  });
  fc.assert(property, { numRuns: 2_000 });
});

test("a narrower range, a narrower kind of access and a renamed role do not interrupt the access that remains", () => {
  const current = accessOf({ r: [permissionOf(2, 1, 2)] }, { u: ["r"] });
  for (const roles of [
    { r: [permissionOf(2, 1, 1)] },
    { r: [permissionOf(0, 1, 2)] },
    { s: [permissionOf(2, 1, 2)] },
  ]) {
    let state = current;
    for (const change of planAccess(current, accessOf(roles, { u: ["r", "s"] }), options)) {
      state = applied(state, change);
      assert.ok(rightsOf(state).has("u 0 1"));
    }
  }
});

test("pruning keeps root, and refuses to lock out the caller", () => {
  const current = accessOf({}, { root: ["root"], admin: ["root"] });
  assert.deepEqual(planAccess(current, accessOf({}, {}), options), [{ action: "delete user", user: "admin" }]);

  for (const users of [{}, { admin: [] }])
    assert.throws(() => planAccess(current, accessOf({}, users), { ...options, callers: ["admin"] }), /would lose/);
});
