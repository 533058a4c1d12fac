import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeCluster } from "../../features/testing/index.ts";
import { formatId } from "../../state/membership/index.ts";
import { clusterReport } from "./cluster-report.ts";
import { type MemberReport, reportOf } from "./member-report.ts";

test("an outdated member report is not shown as replication lag, and no member's index is shown above the leader's", async () => {
  const cluster = await FakeCluster.start(3);
  await cluster.until(() => cluster.leader !== undefined);
  await cluster.pass(500);
  const leader = cluster.leader!.member!;
  const [member, other] = cluster.hosts.filter((host) => host !== cluster.leader).map((host) => host.member!);
  const otherId = formatId(other!.memberId);
  /**
   * Returns the Raft index and lag that `member`'s dashboard shows for the leader and for `other`, given their reports.
   */
  const shown = (ofLeader: Partial<MemberReport>, ofOther: Partial<MemberReport>) => {
    const { members } = clusterReport({
      member: member!,
      reports: { reportOf: (id) => ({ ...reportOf(leader), ...(id === leader.memberId ? ofLeader : ofOther) }) },
      watch: { contactWith: () => ({ isReachable: true, sinceMs: 0 }), events: [] },
      now: 0,
      isReadOnly: false,
    });
    const rows = [formatId(leader.memberId), otherId].map((wanted) => members.find(({ id }) => id === wanted)!);
    return rows.flatMap(({ raftIndex, lag }) => [raftIndex, lag]);
  };
  const at = (index: number, held = index) => ({
    raftIndex: index,
    appliedIndex: index,
    heldIndexes: { [otherId]: held },
  });
  assert.deepEqual(shown(at(10_000), at(20_000)), [20_000, 0, 20_000, 0]);
  assert.deepEqual(shown(at(20_000), at(10_000)), [20_000, 0, 10_000, 0]);
  assert.deepEqual(shown(at(20_000, 0), at(20_000)), [20_000, 0, 20_000, 0]);
  assert.deepEqual(shown(at(20_000, 12_000), { ...at(10_000), appliedIndex: 9_000 }), [20_000, 0, 10_000, 9_000]);
});
