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

test("a plan reaches the file's access, neither adds nor interrupts any on the way, and is empty the second time", () => {
  const small = fc.integer({ min: 1, max: 2 });
  const permission = fc.tuple(fc.constantFrom(0, 1, 2), small, small).map((parts) => permissionOf(...parts));
  const roles = fc.dictionary(fc.constantFrom("r", "s"), fc.array(permission, { maxLength: 3 }));
  const users = fc.dictionary(fc.constantFrom("u", "v"), fc.subarray(["r", "s"]));
  const access = fc.tuple(roles, users).map((parts) => accessOf(...parts));

  const property = fc.property(access, access, fc.nat(12), (current, wanted, interruptedAfter) => {
    const allowed = new Set([...rightsOf(current), ...rightsOf(wanted)]);
    const kept = [...rightsOf(current)].filter((right) => rightsOf(wanted).has(right));

    let state = current;
    for (const count of [interruptedAfter, undefined]) {
      for (const change of planAccess(state, wanted, options).slice(0, count)) {
        state = applied(state, change);
        const rights = rightsOf(state);
        for (const right of rights) assert.ok(allowed.has(right), `adds ${right}`);
        for (const right of kept) assert.ok(rights.has(right), `interrupts ${right}`);
      }
    }
    assert.deepEqual(rightsOf(state), rightsOf(wanted));
    assert.deepEqual(planAccess(state, wanted, options), []);
  });
  fc.assert(property, { numRuns: 2_000 });
});

test("a narrower range or kind of access, and a renamed or split role, need no temporary role", () => {
  const current = accessOf({ r: [permissionOf(2, 1, 2)] }, { u: ["r"] });
  for (const wanted of [
    accessOf({ r: [permissionOf(2, 1, 1)] }, { u: ["r"] }),
    accessOf({ r: [permissionOf(0, 1, 2)] }, { u: ["r"] }),
    accessOf({ s: [permissionOf(2, 1, 2)] }, { u: ["s"] }),
    accessOf({ r: [permissionOf(2, 1, 3)], s: [permissionOf(2, 1, 2)] }, { u: ["s"] }),
  ])
    assert.doesNotMatch(JSON.stringify(planAccess(current, wanted, options)), /temporary/);
});

test("a temporary role of an interrupted run is deleted, even without pruning", () => {
  const role = "auth-apply-temporary-1";
  const current = accessOf({ [role]: [permissionOf(2, 1, 2)], r: [] }, { u: [role] });
  assert.deepEqual(planAccess(current, accessOf({}, {}), { ...options, prunes: false }), [
    { action: "delete role", role },
  ]);
});

test("pruning keeps root, and refuses to lock out the caller", () => {
  const current = accessOf({}, { root: ["root"], admin: ["root"] });
  assert.deepEqual(planAccess(current, accessOf({}, {}), options), [{ action: "delete user", user: "admin" }]);

  for (const users of [{}, { admin: [] }])
    assert.throws(() => planAccess(current, accessOf({}, users), { ...options, callers: ["admin"] }), /would lose/);
  assert.throws(() => planAccess(current, accessOf({}, { root: [] }), options), /must have the role root/);
});
