import assert from "node:assert/strict";
import { test } from "node:test";
import { AlarmAction, AlarmRequest, AlarmType, reportpb } from "@etcd-ts/proto";
import { type ClusterHost, FakeCluster } from "../../features/testing/index.ts";
import { PeerReport, requestSection } from "../../member/index.ts";
import { clusterReport } from "./cluster-report.ts";
import { ClusterWatch } from "./cluster-watch.ts";
import { dashboardSection, reportOf } from "./member-report.ts";
import { ReportCollector } from "./report-collector.ts";

/**
 * Creates a ClusterWatch on `host`. The other members respond at once, except those in `frozen`, which never respond.
 */
function watchOn(cluster: FakeCluster, host: ClusterHost) {
  const member = host.member!;
  const frozen = new Set<ClusterHost>();
  const client = {
    ask: async (url: string, { path }: { path: string }) => {
      const asked = cluster.hosts.find((one) => one.url === url)!;
      if (frozen.has(asked)) return new Promise<never>(() => {});
      if (asked.member === undefined) throw new Error("connection refused");
      const { member: author } = asked;
      const report = new PeerReport(author);
      report.provide(dashboardSection, () => reportOf(author));
      return report.servePeer({ method: "GET", path, body: new Uint8Array(0) })!;
    },
  };
  const { clock } = cluster;
  const reports = new ReportCollector({
    client: { ...client, addressesOf: ({ peerUrls }) => peerUrls },
    clock,
    clusterId: member.clusterId,
  });
  const watch = new ClusterWatch({ member, clock, isSilent: (id) => reports.isSilent(id) });
  /** Polls the other members once, as the dashboard page does every second, and returns the cluster report. */
  const look = async () => {
    await cluster.finish(reports.refresh(member.membership.members.filter(({ id }) => id !== member.memberId)));
    watch.look();
    return clusterReport({ member, reports, watch, now: clock.wallMs(), isReadOnly: false });
  };
  return { look, watch, frozen };
}

async function settle(cluster: FakeCluster): Promise<ClusterHost> {
  await cluster.until(() => cluster.leader !== undefined);
  return cluster.leader!;
}

test("a follower's dashboard shows the leader and each member's progress, and reports a lost leader", async () => {
  const cluster = await FakeCluster.start(3);
  const first = await settle(cluster);
  const survivor = cluster.hosts.find((host) => host !== first)!;
  const { look } = watchOn(cluster, survivor);
  await look();
  await cluster.pass(500);
  const before = await look();
  assert.deepEqual(
    before.members.map(({ name, role, isReachable, lag }) => [name, role, isReachable, lag]),
    cluster.hosts.map((host) => [host.name, host === first ? "leader" : "follower", true, 0]),
  );
  assert.equal(before.leader, before.members.find(({ name }) => name === first.name)?.id);
  await cluster.kill(first);
  await cluster.pass(1_000);
  const lost = (await look()).members.find(({ name }) => name === first.name);
  assert.deepEqual([lost?.isReachable, lost?.dbBytes, lost?.errors], [false, null, ["unreachable"]]);
  const next = await settle(cluster);
  const after = await look();
  const said = after.events.map(({ text }) => text);
  assert.ok(said.includes(`${first.name} is unreachable`), said.join());
  assert.ok(said.some((text) => text.startsWith(`${next.name} became leader`)));
  assert.ok(said.indexOf(`${survivor.name} started`) === said.length - 1);
});

test("a hung member is detected within two seconds, although its connections stay open", async () => {
  const cluster = await FakeCluster.start(3);
  await settle(cluster);
  const [own, other] = cluster.hosts as [ClusterHost, ClusterHost];
  const { look, frozen } = watchOn(cluster, own);
  await look();
  await cluster.pass(1_000);
  frozen.add(other);
  await look();
  await cluster.pass(1_000);
  const isReachable = async () => (await look()).members.find(({ name }) => name === other.name)?.isReachable;
  assert.equal(await isReachable(), false);
  frozen.delete(other);
});

test("alarms are reported when they are raised and cleared", async () => {
  const cluster = await FakeCluster.start(1);
  const host = await settle(cluster);
  const member = host.member!;
  const { look } = watchOn(cluster, host);
  const turn = (action: AlarmAction) =>
    cluster.finish(
      new Promise<void>((resolve) => {
        const request = AlarmRequest.create({ action, memberId: member.memberId, alarm: AlarmType.NOSPACE });
        member.propose("alarm", AlarmRequest.encode(request), () => resolve());
      }),
    );
  await turn(AlarmAction.ACTIVATE);
  const raised = await look();
  assert.deepEqual([raised.alarms.length, raised.members[0]?.alarms], [1, ["NOSPACE"]]);
  await turn(AlarmAction.DEACTIVATE);
  assert.deepEqual(
    (await look()).events.slice(0, 2).map(({ text, isBad }) => [text, isBad]),
    [
      ["alarm NOSPACE of m1 was cleared", false],
      ["alarm NOSPACE was raised for m1", true],
    ],
  );
});

test("requestSection() returns no value if a member's dashboard report is malformed", async () => {
  for (const text of ["", "null", "{}", '{"version":"3.7.1"}', "404 page not found"]) {
    const sections = [{ name: dashboardSection.name, body: new TextEncoder().encode(text) }];
    const body = reportpb.PeerReport.encode({ clusterId: 1n, memberId: 1n, sections });
    const send = async () => ({ status: 200, headers: {}, body });
    assert.equal((await requestSection(dashboardSection, { clusterId: 1n, memberId: 1n, send })).value, undefined);
  }
});
