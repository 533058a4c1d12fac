import assert from "node:assert/strict";
import { test } from "node:test";
import { Request } from "@etcd-ts/proto";
import type { FullMember } from "../../features/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { createV2Member } from "./create-v2-member.ts";

test("a full store rejects v2 writes, but allows deletes", async () => {
  const member = {
    admits: (costBytes: number) => costBytes === 0,
    proposeV2: (_request: Request, done: (error: undefined, result: object) => void) => done(undefined, {}),
  } as unknown as FullMember;
  const { propose } = createV2Member(member, { clock: new FakeClock(), stats: undefined });
  for (const method of ["PUT", "POST", "CAS"])
    await assert.rejects(propose(Request.create({ method, path: "/1/a", val: "x" })), /database space exceeded/);
  for (const method of ["DELETE", "QGET"])
    assert.deepEqual(await propose(Request.create({ method, path: "/1/a" })), {});
});
