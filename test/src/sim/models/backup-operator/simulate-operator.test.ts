/**
 * Runs a few seeds of the backup operator model, and checks that the model detects a faulty restore that simply picks
 * the newest timeline.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { isPlainName, MemoryArchive } from "@etcd-ts/server/testing";
import { simulateOperator } from "./simulate-operator.ts";

test("for seeds 1 to 4 of the operator model, every backup or replica that reports a healthy status really is healthy", async () => {
  const checked = { backups: 0, replicas: 0 };
  for (let seed = 1; seed <= 4; seed++) {
    const verdict = await simulateOperator(seed);
    assert.deepEqual(verdict.complaints, [], `seed ${seed}: ${verdict.actions.join(", ")}`);
    checked.backups += verdict.checked.backups;
    checked.replicas += verdict.checked.replicas;
  }
  assert.ok(checked.backups > 10 && checked.replicas > 0, JSON.stringify(checked));
});

test("the model fails if a restore ignores records and heartbeats, as releases before 1.0 did", async () => {
  class WithoutHeartbeats extends MemoryArchive {
    override async restore() {
      const blind = new MemoryArchive();
      blind.keys = this.keys;
      for (const [name, bytes] of this.objects) if (!isPlainName(name)) blind.objects.set(name, bytes);
      return await blind.restore();
    }
  }
  const { complaints } = await simulateOperator(1, { script: ["drill", "wait"], archive: new WithoutHeartbeats() });
  assert.match(complaints.join(), /the default restore, while production0\/m\d is green/);
});
