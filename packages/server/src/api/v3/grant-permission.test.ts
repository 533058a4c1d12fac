import assert from "node:assert/strict";
import { test } from "node:test";
import { AuthRoleGrantPermissionRequest, authpb, services } from "@etcd-ts/proto";
import { text } from "../../member/testing/index.ts";
import { ApiMember } from "./testing/api-member.ts";

const { Auth } = services;
const { READ, WRITE, READWRITE } = authpb.PermissionType;
type Type = authpb.Permission["permType"];

const onPrefix = (permType: Type) => ({ name: "r", perm: { permType, key: text("/a"), rangeEnd: text("/b") } });

/**
 * Starts a member whose role `r` may read the key `/a`. `seen` has the role's types for the prefix after each batch of
 * entries.
 */
async function fixture() {
  const api = await ApiMember.start();
  await api.ask(Auth.RoleAdd, { name: "r" });
  await api.ask(Auth.RoleGrantPermission, { name: "r", perm: { permType: READ, key: text("/a"), rangeEnd: text("") } });

  const permissions = () => api.member.auth.store.role("r")!.keyPermission;
  const types = () => permissions().flatMap(({ rangeEnd, permType }) => (rangeEnd.length > 0 ? [permType] : []));
  const seen: Type[][] = [];
  api.member.events.entriesApplied.subscribe(() => seen.push(types()));
  return { api, permissions, types, seen };
}

for (const [from, to] of [
  [READWRITE, READ],
  [READWRITE, WRITE],
  [WRITE, READ],
  [READ, WRITE],
] as const) {
  test(`a grant of type ${to} replaces one of type ${from} in one step, although the role has another with that key`, async () => {
    const { api, permissions, seen } = await fixture();
    await api.ask(Auth.RoleGrantPermission, onPrefix(from));
    await api.ask(Auth.RoleGrantPermission, onPrefix(to));
    assert.deepEqual(seen, [[from], [to]]);
    assert.equal(permissions().length, 2);
  });
}

test("a grant entry is applied as in etcd, and the next grant removes the duplicate that it leaves", async () => {
  const { api, types } = await fixture();
  for (const type of [READWRITE, READ]) {
    const raw = AuthRoleGrantPermissionRequest.encode(onPrefix(type));
    await api.settled(new Promise((done) => api.member.propose("authRoleGrantPermission", raw, done)));
  }
  assert.deepEqual(types(), [READWRITE, READ]);

  await api.ask(Auth.RoleGrantPermission, onPrefix(READ));
  assert.deepEqual(types(), [READ]);
});

test("an identical grant leaves the auth revision as it is", async () => {
  const { api } = await fixture();
  await api.ask(Auth.RoleGrantPermission, onPrefix(READ));
  const { revision } = api.member.auth.store;

  await api.ask(Auth.RoleGrantPermission, onPrefix(READ));
  assert.equal(api.member.auth.store.revision, revision);
});

test("of two concurrent grants for one range, only one remains", async () => {
  const { api, types } = await fixture();
  await Promise.all([WRITE, READ].map((type) => api.ask(Auth.RoleGrantPermission, onPrefix(type))));
  assert.equal(types().length, 1);
});

test("a user who may not change roles does not revoke a permission by granting a lower one", async () => {
  const { api, types } = await fixture();
  await api.ask(Auth.RoleGrantPermission, onPrefix(READWRITE));
  for (const name of ["root", "u"]) await api.ask(Auth.UserAdd, { name, password: "password" });
  await api.ask(Auth.UserGrantRole, { user: "root", role: "root" });
  await api.ask(Auth.AuthEnable);

  const { token } = await api.ask(Auth.Authenticate, { name: "u", password: "password" });
  for (const type of [READ, READWRITE])
    await assert.rejects(api.ask(Auth.RoleGrantPermission, onPrefix(type), { token }), { code: "permissionDenied" });
  assert.deepEqual(types(), [READWRITE]);
});
