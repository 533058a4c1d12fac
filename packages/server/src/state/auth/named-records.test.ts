import assert from "node:assert/strict";
import { test } from "node:test";
import { authpb } from "@etcd-ts/proto";
import { buckets } from "../../ports/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { NamedRecords } from "./named-records.ts";

test("a record does not keep the buffer of its log entry alive", () => {
  const roles = new NamedRecords(new MemoryBackend(), { bucket: buckets.authRoles, codec: authpb.Role });
  const entryBuffer = new Uint8Array(64 * 1024).fill(0x61);
  const permission = authpb.Permission.create({ key: entryBuffer.subarray(10, 20) });

  roles.put(authpb.Role.create({ name: entryBuffer.subarray(0, 3), keyPermission: [permission] }));

  const key = roles.get("aaa")?.keyPermission[0]?.key;
  assert.deepEqual(key, permission.key);
  assert.ok(key.buffer.byteLength < 100);
});
