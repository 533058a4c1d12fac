import assert from "node:assert/strict";
import { test } from "node:test";
import type { TimelineOverview } from "./choose-timeline.ts";
import { timelineOfCluster } from "./cluster-history.ts";

function overview(path: string, revision: number, parent?: { timeline: string; revision: number }): TimelineOverview {
  return { path, checkpoints: [{ revision }], parent } as unknown as TimelineOverview;
}

const all = [
  overview("a/first", 1),
  overview("a/clone", 5, { timeline: "a/first", revision: 5 }),
  overview("b/restored", 1_010, { timeline: "a/first", revision: 10 }),
];
const unrelated = { name: "UnrelatedArchiveError" };

test("a revision is read from the cluster's timeline, or from an ancestor up to the branch point", () => {
  for (const own of ["b/restored", undefined]) {
    const find = (revision: number, timeline?: string) =>
      timelineOfCluster(all, { id: 0xbn, timeline: own }, { toRevision: revision, timeline });
    assert.deepEqual([find(1_020), find(10), find(7, "a/first")], ["b/restored", "a/first", "a/first"]);
    assert.throws(() => find(11, "a/first"), unrelated);
    assert.throws(() => find(7, "a/clone"), unrelated);
  }
});

test("timelineOfCluster() throws UnrelatedArchiveError for a clone with the same cluster ID, and for another cluster", () => {
  const cluster = { id: 0xan, timeline: "a/first" };
  const wanted = { toRevision: 7 };
  assert.equal(timelineOfCluster(all, cluster, wanted), "a/first");
  assert.throws(() => timelineOfCluster(all, cluster, { ...wanted, timeline: "a/clone" }), unrelated);
  assert.throws(() => timelineOfCluster(all, { id: 0xan, timeline: "a/other" }, wanted), unrelated);
  assert.throws(() => timelineOfCluster(all, { id: 0xcn, timeline: undefined }, wanted), unrelated);
});
