import assert from "node:assert/strict";
import { test } from "node:test";
import { authpb } from "@etcd-ts/proto";
import { keyBytes } from "../../lib/key-string.ts";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock, RecordedMetrics } from "../../ports/testing/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { Lessor } from "../lease/index.ts";
import type { AuthStore } from "./auth-store.ts";
import { Authorizer } from "./authorizer.ts";
import { UserPermissions } from "./user-permissions.ts";

/** Returns a lease, and a user who may write from "b" up to "d", and from "f" up to "h". */
function fixture() {
  const ports = { clock: new FakeClock(), log: silentLogger, metrics: new RecordedMetrics() };
  const leases = Lessor.open({ ...ports, backend: new MemoryBackend(), options: { minTtl: 1 } });
  leases.grant(1n, 10);
  const permissions = new UserPermissions(["app"], () =>
    ["bd", "fh"].map((range) => ({
      permType: authpb.PermissionType.WRITE,
      key: keyBytes(range[0]!),
      rangeEnd: keyBytes(range[1]!),
    })),
  );
  const store = { isEnabled: true, revision: 1, permissionsOf: () => permissions } as unknown as AuthStore;
  const authorizer = new Authorizer({ store, leases });
  return { leases, permissions, refusal: () => authorizer.refusalOfLeaseUse({ username: "u", authRevision: 1 }, 1n) };
}

test("using a lease requires write permission for every key that is currently attached to it", () => {
  const { leases, refusal } = fixture();
  for (const allowed of ["c", "b", "g"]) {
    leases.attach(1n, keyBytes(allowed));
    assert.equal(refusal(), undefined);
  }
  for (const denied of ["a", "d", "e", "h"]) {
    const other = fixture();
    for (const key of ["c", denied, "b"]) other.leases.attach(1n, keyBytes(key));
    assert.equal(other.refusal(), "permissionDenied");
    leases.attach(1n, keyBytes(denied));
    assert.equal(refusal(), "permissionDenied");
    leases.detach(keyBytes(denied));
    assert.equal(refusal(), undefined);
  }
});

test("1,000 keys of a lease that lie within one permission are authorized with a single check", (t) => {
  const { leases, permissions, refusal } = fixture();
  for (let at = 0; at < 1000; at++) leases.attach(1n, keyBytes(`c${at}`));
  const allows = t.mock.method(permissions, "allows");
  assert.equal(refusal(), undefined);
  assert.equal(allows.mock.callCount(), 1);
});
