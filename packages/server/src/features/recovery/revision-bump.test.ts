import assert from "node:assert/strict";
import { test } from "node:test";
import type { Member } from "../../member/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { RevisionBump } from "./revision-bump.ts";

test("a bump that keeps failing is logged with its cause, at first and then rarely", async () => {
  const error = new Error("no leader");
  const warnings: unknown[] = [];
  const member = {
    options: { dataDir: "/data" },
    ports: { clock: new FakeClock(), log: { warn: (_text: string, fields: unknown) => warnings.push(fields) } },
    store: { currentRevision: 1 },
    admission: { addCheck() {} },
    local: { services: { isReadOnly: false } },
    membership: { members: [] },
    propose: (_field: string, _raw: Uint8Array, done: (failure: Error) => void) => done(error),
  };
  const bump = new RevisionBump(member as unknown as Member, {
    knownRevision: 0,
    hasRival: false,
    hasWaitedForRival: false,
  });

  for (let attempt = 0; attempt < 100; attempt++) await bump.ready();

  assert.deepEqual(warnings, [
    { error, attempts: 1 },
    { error, attempts: 61 },
  ]);
});
