import assert from "node:assert/strict";
import { Hash } from "node:crypto";
import { test } from "node:test";
import { encodeText } from "@etcd-ts/proto";
import fc from "fast-check";
import { compareBytes } from "../../lib/bytes.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { AuthStore } from "./auth-store.ts";
import { OpenReads } from "./open-reads.ts";

/** Returns a store with the user `u`, who has been granted these roles in this order. */
function storeWith(roles: readonly string[]): AuthStore {
  const store = new AuthStore({ backend: new MemoryBackend() });
  store.addUser("u", { password: encodeText("hash"), noPassword: false });
  for (const role of roles) {
    store.addRole(role);
    store.grantRole("u", role);
  }
  return store;
}

test("a user's roles are sorted by their UTF-8 bytes, as in etcd, and not by UTF-16 code units", () => {
  const unit = fc.constantFrom("a", "b", "é", "\ud7ff", "\ue000", "\ufffd", "😀");
  const property = fc.property(fc.uniqueArray(fc.string({ unit, minLength: 1, maxLength: 3 })), (roles) => {
    const expected = [...roles].sort((a, b) => compareBytes(encodeText(a), encodeText(b)));
    assert.deepEqual(storeWith(roles).user("u")?.roles, expected);
  });
  fc.assert(property);
});

test("granting a role does not encode each of the user's roles to sort them", (t) => {
  const store = storeWith(Array.from({ length: 300 }, (_, index) => `role-${index}`));
  store.addRole("new");
  const encode = t.mock.method(TextEncoder.prototype, "encode");

  assert.equal(store.grantRole("u", "new"), undefined);
  assert.ok(encode.mock.callCount() < 10, `${encode.mock.callCount()} calls`);
});

test("deleting a role does not compare the names of users", () => {
  const store = storeWith(["r"]);
  let reads = 0;
  for (let index = 0; index < 100; index++) {
    store.addUser(`user-${index}`, { password: encodeText("hash"), noPassword: false });
    const user = store.user(`user-${index}`)!;
    const { name } = user;
    const get = () => {
      reads++;
      return name;
    };
    Object.defineProperty(user, "name", { get });
  }

  assert.equal(store.deleteRole("r"), undefined);
  assert.deepEqual({ reads, roles: store.user("u")?.roles }, { reads: 0, roles: [] });
});

test("a change checks the logins of open reads with at most one digest, and still ends those of an old password", (t) => {
  const store = storeWith([]);
  store.addUser("root", { password: encodeText("hash"), noPassword: false });
  store.grantRole("root", "root");
  store.enable();
  const reads = new OpenReads(store);
  const login = { username: "u", passwordStamp: store.passwordStampOf("u") };
  let ended = 0;
  for (let index = 0; index < 100; index++) reads.add({ login, end: () => ended++ });
  const digest = t.mock.method(Hash.prototype, "digest");

  store.addRole("r");
  store.grantRole("u", "r");
  assert.deepEqual({ ended, digests: digest.mock.callCount() }, { ended: 0, digests: 0 });

  store.changePassword("u", encodeText("other"));
  assert.deepEqual({ ended, digests: digest.mock.callCount() }, { ended: 100, digests: 1 });
});
