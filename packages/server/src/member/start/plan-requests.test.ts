// Tests which peers and names a first start asks, and which responses it trusts.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { PeerRequest, PeerResponse } from "../../ports/index.ts";
import { FakeClock, RecordedLog } from "../../ports/testing/index.ts";
import { computeMemberId, encodeMembers, type ReadonlyMember } from "../../state/membership/index.ts";
import type { MemberOptions } from "../member-options.ts";
import { baseOptions, drainMicrotasks, text } from "../testing/index.ts";
import { memberOf, responseOf } from "../testing/scripted-peers.ts";
import { clusterVersionIn, planStart, type StartPorts } from "./plan-start.ts";

const initialCluster = "m1=http://m1:2380,m2=http://m2:2380";
const advertisePeerUrls = ["http://m1:2380"];
const existing = { initialClusterState: "existing" } as const;
const unstarted = (id: bigint, peerUrls = advertisePeerUrls) => memberOf(id, { name: "", clientUrls: [], peerUrls });
const listOf = (...members: ReadonlyMember[]): PeerResponse => ({
  ...responseOf(200, encodeMembers(members)),
  headers: { "x-etcd-cluster-id": "c" },
});

/** Plans the start of m1, whose peer responds with `members` to the request for those, and otherwise fails. */
function fixture(members: PeerResponse, options: Partial<MemberOptions> = {}, ports: Partial<StartPorts> = {}) {
  const clock = new FakeClock();
  const log = new RecordedLog();
  const asked: string[] = [];
  const ask = async (url: string, { method, path }: PeerRequest) => {
    asked.push(`${method} ${url}${path}`);
    return path === "/members" ? members : Promise.reject(new Error("down"));
  };

  const plan = planStart(
    { clock, log, peerClient: { ask }, ...ports },
    { ...baseOptions, initialCluster, advertisePeerUrls, ...options },
    { resuming: false },
  );
  return { plan, clock, log, asked };
}

/** Returns a resolver for which `alias` is another name of m1, and the names that it was asked for. */
function resolver() {
  const names = new Set<string>();
  const address = async (host: string) => names.add(host) && (["m1", "alias"].includes(host) ? "10.0.0.1" : "10.0.0.2");
  return { names, dns: { address, services: async () => [] } };
}

test("a joining member asks only the others, for their members and version, and bootstraps nobody", async () => {
  const members = [unstarted(7n), memberOf(2n)];
  const { plan, asked } = fixture(listOf(...members), existing);

  const { identity, bootstrapMembers, members: known } = await plan;

  assert.deepEqual([identity, bootstrapMembers, known.length], [{ memberId: 7n, clusterId: 0xcn }, [], 2]);
  assert.deepEqual(asked, ["GET http://m2:2380/members", "GET http://m2:2380/version"]);
});

test("a member list counts only with status 200, a cluster ID and at least one member", async () => {
  const valid = listOf(unstarted(7n), memberOf(2n));

  for (const response of [
    { ...valid, status: 500 },
    { ...valid, headers: {} },
    { ...valid, body: text("{") },
    listOf(),
  ]) {
    await assert.rejects(fixture(response, existing).plan, /cannot fetch cluster info/);
  }
});

test("a joining member checks its own flags before it asks anybody", async () => {
  const { plan, asked } = fixture(listOf(), { ...existing, name: "m3" });

  await assert.rejects(plan, /couldn't find local name "m3"/);
  assert.deepEqual(asked, []);
});

test("a joining member resolves names only if a list of the right length has a URL that it does not know", async () => {
  const alias = unstarted(7n, ["http://alias:2380"]);

  for (const [members, expected] of [
    [[unstarted(7n), memberOf(2n)], []],
    [[alias], []],
    [
      [alias, memberOf(2n)],
      ["alias", "m1", "m2"],
    ],
  ] as const) {
    const { names, dns } = resolver();

    await fixture(listOf(...members), existing, { dns }).plan.catch(() => assert.equal(members.length, 1));

    assert.deepEqual([...names].sort(), expected);
  }

  await assert.rejects(fixture(listOf(alias, memberOf(2n)), existing).plan, /no match found/);
});

test("a bootstrapping member may advertise another name of its address, but only if it can resolve names", async () => {
  const options = { advertisePeerUrls: ["http://alias:2380"] };
  const { dns } = resolver();

  await fixture(listOf(), options, { dns }).plan;
  await assert.rejects(fixture(listOf(), options).plan, /missing from --initial-advertise-peer-urls=\S+$/);
  await assert.rejects(fixture(listOf(), { name: "m3" }, { dns }).plan, /couldn't find local name "m3"/);
});

test("a bootstrap is not prevented by another member that has served, and leaves no timer", async () => {
  const { plan, clock } = fixture(listOf(memberOf(2n)));

  await plan;
  await drainMicrotasks();

  assert.equal(clock.pendingTimers, 0);
});

test("a discovered cluster is logged, and its members are asked whether this one has served", async () => {
  const own = ["http://m1:2380", "http://m1:2381"];
  const met = `m1=${own[0]},m1=${own[1]},m2=http://m2:2380`;
  const served = memberOf(computeMemberId(own, { token: "t" }));
  const discovery = { kind: "join", token: "t", join: async () => met } as const;

  const { plan, log, asked } = fixture(listOf(served), { advertisePeerUrls: own }, { discovery });

  await assert.rejects(plan, /has already been bootstrapped/);
  assert.deepEqual(log.take(), [["info: discovered the initial cluster members", { "initial-cluster": met }]]);
  assert.deepEqual(asked, ["GET http://m2:2380/members"]);
});

test("the error of a DNS look-up is kept as the cause", async () => {
  const cause = new Error("no such host");
  const discovery = { kind: "look-up", lookUp: () => Promise.reject(cause) } as const;

  await assert.rejects(fixture(listOf(), {}, { discovery }).plan, { cause });
});

test("a response that is malformed, or whose cluster version is no string, has no cluster version", () => {
  for (const body of ["", '{"etcdserver":"3.6.1","etcdcluster":["3.6.0"]}']) {
    assert.equal(clusterVersionIn(text(body)), undefined);
  }
});

test("each bootstrapping member takes the ID of its own URL", async () => {
  for (const name of ["m1", "m2"]) {
    const urls = [`http://${name}:2380`];

    const { identity } = await fixture(listOf(), { name, advertisePeerUrls: urls }).plan;

    assert.equal(identity.memberId, computeMemberId(urls, { token: "etcd-cluster" }));
  }
});
