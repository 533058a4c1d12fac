import assert from "node:assert/strict";
import { test } from "node:test";
import { authpb, emptyBytes } from "@etcd-ts/proto";
import fc from "fast-check";
import { buckets } from "../../ports/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { AuthStore } from "./auth-store.ts";

const { READ, WRITE, READWRITE } = authpb.PermissionType;
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const hash = bytes("hash");
const permission = (key: string, rangeEnd = "", permType: authpb.PermissionType = READ): authpb.Permission => ({
  permType,
  key: bytes(key),
  rangeEnd: bytes(rangeEnd),
});

function create(): { backend: MemoryBackend; store: AuthStore } {
  const backend = new MemoryBackend();
  return { backend, store: new AuthStore({ backend }) };
}

/** Returns a store with the users `u` and `root`, and the role `r`. */
function populated(): { backend: MemoryBackend; store: AuthStore } {
  const made = create();
  for (const name of ["u", "root"]) made.store.addUser(name, { password: hash, noPassword: false });
  made.store.addRole("r");
  made.store.grantRole("root", "root");
  return made;
}

test("a user is stored as etcd stores it, and a fresh store is at auth revision 1", () => {
  const { backend, store } = create();
  assert.equal(store.revision, 1);
  store.addUser("u", { password: hash, noPassword: false });
  const all = { start: emptyBytes, limit: 10 };
  const [user] = backend.slice(buckets.authUsers, all);
  assert.deepEqual([...user!.key], [117]);
  // The name, the password, and an options field that is present but empty.
  assert.deepEqual([...user!.value], [10, 1, 117, 18, 4, 104, 97, 115, 104, 34, 0]);
  const auth = backend.slice(buckets.auth, all).map(({ key, value }) => [new TextDecoder().decode(key), ...value]);
  assert.deepEqual(auth, [["authRevision", 0, 0, 0, 0, 0, 0, 0, 2]]);
});

test("enabling auth requires a root user with the root role, which then cannot be revoked", () => {
  const { store } = create();
  assert.equal(store.enable(), "rootUserNotExist");
  store.addUser("root", { password: hash, noPassword: false });
  assert.equal(store.enable(), "rootRoleNotExist");
  store.grantRole("root", "root");
  const { revision } = store;
  assert.equal(store.enable(), undefined);
  assert.equal(store.revision, revision);
  assert.equal(store.deleteUser("root"), "invalidAuthMgmt");
  assert.equal(store.revokeRole("root", "root"), "invalidAuthMgmt");
  assert.equal(store.deleteRole("root"), "invalidAuthMgmt");
  store.disable();
  store.disable();
  assert.equal(store.revision, revision + 1);
  assert.equal(store.deleteUser("root"), undefined);
});

test("invalid user, role and permission changes return etcd's errors, and leave the auth revision unchanged", () => {
  const { store } = populated();
  const { revision } = store;
  const refusals = [
    store.addUser("", { password: hash, noPassword: false }),
    store.addUser("u", { password: hash, noPassword: false }),
    store.addUser("v", { password: undefined, noPassword: false }),
    store.deleteUser("v"),
    store.changePassword("v", hash),
    store.changePassword("u", undefined),
    store.grantRole("v", "r"),
    store.grantRole("u", "s"),
    store.grantRole("root", "root"),
    store.revokeRole("u", "r"),
    store.addRole(""),
    store.addRole("r"),
    store.deleteRole("s"),
    store.grantPermission("r", undefined),
    store.grantPermission("r", permission("")),
    store.grantPermission("r", permission("b", "a")),
    store.grantPermission("s", permission("a")),
    store.revokePermission("r", permission("a")),
    store.revokePermission("s", permission("a")),
  ];
  assert.deepEqual(refusals, [
    ...["userEmpty", "userAlreadyExist", "noPasswordUser", "userNotFound", "userNotFound", "noPasswordUser"],
    ...["userNotFound", "roleNotFound", undefined, "roleNotGranted", "roleEmpty", "roleAlreadyExist", "roleNotFound"],
    ...["permissionNotGiven", "invalidAuthMgmt", "invalidAuthMgmt", "roleNotFound", "permissionNotGranted"],
    "roleNotFound",
  ]);
  assert.equal(store.revision, revision);
});

test("permissions are sorted by key, and granting a key's first permission again changes its type", () => {
  const { store } = populated();
  const granted = () =>
    store
      .role("r")!
      .keyPermission.map(({ permType, key, rangeEnd }) => [
        permType,
        new TextDecoder().decode(key),
        new TextDecoder().decode(rangeEnd),
      ]);
  for (const one of [permission("m"), permission("a"), permission("m", "n"), permission("m", "", WRITE)]) {
    assert.equal(store.grantPermission("r", one), undefined);
  }
  assert.deepEqual(granted(), [
    [READ, "a", ""],
    [WRITE, "m", ""],
    [READ, "m", "n"],
  ]);
  // As in etcd, only the first permission with the same key is compared, so this grant adds a duplicate range.
  store.grantPermission("r", permission("m", "n", READWRITE));
  assert.equal(granted().length, 4);
  store.revokePermission("r", permission("m", "n"));
  assert.deepEqual(granted(), [
    [READ, "a", ""],
    [WRITE, "m", ""],
  ]);
});

test("deleting a role revokes it from every user", () => {
  const { store } = populated();
  store.grantRole("u", "r");
  store.deleteRole("r");
  assert.deepEqual(store.user("u")?.roles, []);
});

test("a user's permissions follow from their current roles", () => {
  const { store } = populated();
  const mayRead = (key: string, rangeEnd = "") =>
    store.permissionsOf("u")!.allows("read", { key: bytes(key), rangeEnd: bytes(rangeEnd) });
  store.grantRole("u", "r");
  assert.equal(mayRead("b"), false);
  store.grantPermission("r", permission("a", "c"));
  store.grantPermission("r", permission("c", "e"));
  assert.deepEqual(
    [mayRead("b"), mayRead("b", "d"), mayRead("b", "\0"), mayRead("b", "f")],
    [true, true, false, false],
  );
  store.grantPermission("r", permission("c", "\0"));
  assert.deepEqual([mayRead("b", "\0"), mayRead("a", "f"), mayRead("Z", "f")], [true, true, false]);
  store.revokeRole("u", "r");
  assert.equal(mayRead("b"), false);
  assert.equal(store.permissionsOf("nobody"), undefined);
});

test("user names sort by their bytes, whatever their characters and length, and survive a restart", () => {
  const name = fc.string({ unit: "binary", minLength: 1, maxLength: 5 });
  const long = fc.integer({ min: 1970, max: 2100 }).map((length) => "x".repeat(length));
  fc.assert(
    fc.property(fc.uniqueArray(fc.oneof(name, long)), (names) => {
      const { backend, store } = create();
      for (const one of names) assert.equal(store.addUser(one, { password: hash, noPassword: false }), undefined);
      const sorted = [...names].sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
      assert.deepEqual(store.userNames(), sorted);
      const again = new AuthStore({ backend });
      assert.deepEqual(again.userNames(), sorted);
      for (const one of names) assert.equal(again.deleteUser(one), undefined);
      assert.deepEqual(new AuthStore({ backend }).userNames(), []);
    }),
  );
});

test("a user or role name of 40,000 bytes, too long for etcd's store, is refused", () => {
  const { store } = create();
  assert.equal(store.addUser("x".repeat(40_000), { password: hash, noPassword: false }), "invalidAuthMgmt");
  assert.equal(store.addRole("x".repeat(40_000)), "invalidAuthMgmt");
});
