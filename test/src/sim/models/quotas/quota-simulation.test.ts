import assert from "node:assert/strict";
import { test } from "node:test";
import { simulateQuotas } from "./quota-simulation.ts";

test("fixed quotas are never exceeded, and limits and usage are equal on all members after crashes and snapshots", async () => {
  let rejected = 0;
  let snapshots = 0;
  for (let seed = 1; seed <= 4; seed++) {
    const outcome = await simulateQuotas(seed, 12);
    assert.deepEqual(outcome.complaints, [], `npm run suite -- sim --quotas --seed ${seed} --seconds 12`);
    rejected += outcome.rejected;
    snapshots += outcome.snapshots;
  }
  assert.ok(rejected > 100 && snapshots > 3, `${rejected} rejections, ${snapshots} snapshots`);
});

test("the simulation detects transactions that bypass quotas, and quota usage that is not recomputed after a snapshot", async () => {
  const unchecked = await simulateQuotas(1, 3, {
    member: ({ state }) => void Object.assign(state.quotas.prefixes, { refusalOfOperations: () => undefined }),
  });
  assert.match(unchecked.complaints.join("\n"), /a quota is exceeded/);
  const stale = await simulateQuotas(1, 12, {
    member: (member) => {
      Object.assign(member.state.quotas, { reload() {} });
      // Hide the tracked usage from the member's own assertion, so that the simulation has to find the difference.
      const { prefixes } = member.state.quotas;
      const set = prefixes.set.bind(prefixes);
      prefixes.set = (quota) => {
        prefixes.delete(quota.prefix);
        set(quota);
      };
    },
  });
  assert.match(stale.complaints.join("\n"), /are tracked/);
});
