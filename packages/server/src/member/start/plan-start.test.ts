import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterDiscovery, DiscoveringMember, PeerResponse } from "../../ports/index.ts";
import { LonelyNetwork } from "../../ports/testing/index.ts";
import {
  computeClusterId,
  computeMemberId,
  encodeMembers,
  formatId,
  type ReadonlyMember,
} from "../../state/membership/index.ts";
import { Wal } from "../../storage/wal/index.ts";
import type { Member } from "../member.ts";
import type { MemberOptions } from "../member-options.ts";
import { BareHost } from "../testing/bare-host.ts";
import { baseOptions } from "../testing/index.ts";
import { clusterVersionIn, versionsIn } from "./plan-start.ts";

const token = "etcd-cluster";
const urls = { a: "http://10.0.0.1:2380", b: "http://10.0.0.2:2380", c: "http://10.0.0.3:2380" };
const three = `a=${urls.a},b=${urls.b},c=${urls.c}`;
const idOf = (url: string): bigint => computeMemberId([url], { token });

/** Returns the options with which member `a` starts, overridden by `more`. */
function flags(more: Partial<MemberOptions> = {}): Partial<MemberOptions> {
  return { name: "a", initialCluster: three, advertisePeerUrls: [urls.a], ...more };
}

interface Others {
  readonly members?: readonly ReadonlyMember[];
  readonly clusterVersion?: string;
}

const clusterId = 0xabcn;

/** A fake network on which a running cluster responds at every peer URL except that of member `a`. */
class RunningCluster extends LonelyNetwork {
  readonly #others: Others;

  constructor(others: Others) {
    super();
    this.#others = others;
  }

  override ask(url: string, { path }: { path: string } = { path: "" }): Promise<PeerResponse> {
    const { members, clusterVersion = "3.7.0" } = this.#others;
    if (url === urls.a || members === undefined) return super.ask(url);
    const version = JSON.stringify({ etcdserver: "3.7.1", etcdcluster: clusterVersion });
    const body = new TextEncoder().encode(path === "/members" ? encodeMembers(members) : version);
    return Promise.resolve({ status: 200, headers: { "x-etcd-cluster-id": formatId(clusterId) }, body });
  }
}

function memberAt(url: string, more: Partial<ReadonlyMember> = {}): ReadonlyMember {
  return { id: idOf(url), name: "", peerUrls: [url], clientUrls: [], isLearner: false, ...more };
}

interface Start {
  readonly others?: Others;
  readonly discovery?: ClusterDiscovery;
}

function hostOf({ others, discovery }: Start): BareHost {
  const host = new BareHost();
  if (others !== undefined) host.peerClient = new RunningCluster(others);
  host.discovery = discovery;
  return host;
}

test("at bootstrap, member and cluster IDs derive from the peer URLs and the token, whatever the order in --initial-cluster", async () => {
  const host = new BareHost();
  const member = await host.begin(flags({ initialCluster: three.split(",").reverse().join(",") }));
  const ids = Object.values(urls).map(idOf);
  assert.deepEqual([member.memberId, member.clusterId], [idOf(urls.a), computeClusterId(ids)]);
  assert.deepEqual(
    member.membership.members.map(({ id }) => id),
    [...ids].sort((x, y) => (x < y ? -1 : 1)),
  );
});

test("a member that its peers know, but that has never served clients, may still bootstrap", async () => {
  const host = hostOf({ others: { members: Object.values(urls).map((url) => memberAt(url)) } });
  const member = await host.begin(flags());
  assert.equal(member.memberId, idOf(urls.a));
});

test("when a member bootstraps, unresponsive peers delay its start by at most 1.1 s", async () => {
  const host = new BareHost();
  host.peerClient = { ask: () => new Promise<PeerResponse>(() => {}) };
  const begun = host.begin(flags());
  let member: Member | undefined;
  void begun.then((started) => {
    member = started;
  });
  await host.until(() => member !== undefined);
  assert.equal(member?.memberId, idOf(urls.a));
  assert.ok(host.clock.nowMs() <= 1_100);
});

test("a joining member gets its member ID and cluster ID from the running cluster, which lists it under its peer URL", async () => {
  const members = [memberAt(urls.a, { id: 77n, isLearner: true }), memberAt(urls.b), memberAt(urls.c)];
  const host = hostOf({ others: { members } });
  const member = await host.begin(flags({ initialClusterState: "existing" }));
  assert.deepEqual([member.memberId, member.clusterId], [77n, clusterId]);
  assert.equal(member.membership.members.length, 0, "who belongs to it comes through the log");
});

test("a joining member's peer URLs may use different host names that resolve to the same addresses", async () => {
  const members = ["http://m-a:2380", "http://m-b:2380", urls.c].map((url) => memberAt(url));
  const host = hostOf({ others: { members } });
  const addresses: Record<string, string> = { "m-a": "10.0.0.1", "m-b": "10.0.0.2" };
  host.addressOf = async (host) => addresses[host]!;
  const joined = await host.begin(flags(existing));
  assert.equal(joined.memberId, idOf("http://m-a:2380"));
  await joined.stop();
});

test("with discovery, the member ID derives from the member's peer URLs, and the cluster ID from the IDs of all registered members", async () => {
  const asked: DiscoveringMember[] = [];
  const join = async (self: DiscoveringMember) => {
    asked.push(self);
    return three;
  };
  const host = hostOf({ discovery: { kind: "join", token: "meeting", join } });
  const member = await host.begin(flags({ initialCluster: "" }));
  const ids = Object.values(urls).map((url) => computeMemberId([url], { token: "meeting" }));
  assert.deepEqual([member.memberId, member.clusterId], [ids[0], computeClusterId(ids)]);
  assert.deepEqual(asked, [{ memberId: ids[0]!, entry: `a=${urls.a}`, resuming: false }]);
});

test("members that are found by DNS lookup are treated as if --initial-cluster listed them", async () => {
  const host = hostOf({ discovery: { kind: "look-up", lookUp: async () => three } });
  const member = await host.begin(flags({ initialCluster: "" }));
  assert.equal(member.clusterId, computeClusterId(Object.values(urls).map(idOf)));
});

const existing = { initialClusterState: "existing" } as const;
const meeting = (join: () => Promise<string>): Start => ({ discovery: { kind: "join", token: "t", join } });
const refusals: readonly (readonly [string, Partial<MemberOptions>, Start, string])[] = [
  [
    "its name contains a comma",
    { name: "a,b", initialCluster: `a,b=${urls.a}` },
    {},
    "error setting up initial cluster: URL scheme must be http, https, unix, or unixs: ; " +
      'name "a,b" must not contain ",", a separator in initial-cluster: change name in the config file, or --name',
  ],
  ["its name is not listed", { name: "z" }, {}, `couldn't find local name "z" in the initial cluster configuration`],
  [
    "--initial-cluster is empty",
    { initialCluster: "" },
    {},
    `couldn't find local name "a" in the initial cluster configuration`,
  ],
  [
    "a peer URL is invalid",
    { initialCluster: "a=ftp://x" },
    {},
    "error setting up initial cluster: URL scheme must be http, https, unix, or unixs: ftp://x",
  ],
  [
    "another address is advertised",
    { advertisePeerUrls: ["http://10.0.0.9:2380"] },
    {},
    `--initial-cluster has a=${urls.a} but missing from --initial-advertise-peer-urls=http://10.0.0.9:2380` +
      ` (resolved urls: "http://10.0.0.9:2380" != "${urls.a}")`,
  ],
  [
    "one more address is advertised",
    { advertisePeerUrls: [urls.a, "http://10.0.0.9:2380"] },
    {},
    "--initial-advertise-peer-urls has http://10.0.0.9:2380 " +
      `but missing from --initial-cluster=a=${urls.a},a=http://10.0.0.9:2380`,
  ],
  [
    "two members have the same peer URL",
    { initialCluster: `a=${urls.a},b=${urls.a}` },
    {},
    `initial cluster a=${urls.a},b=${urls.a} has duplicate url`,
  ],
  [
    "its peers know its client URLs, so it has lost its disk",
    {},
    { others: { members: [memberAt(urls.a, { clientUrls: ["http://10.0.0.1:2379"] })] } },
    `member ${formatId(idOf(urls.a))} has already been bootstrapped`,
  ],
  [
    "no peer of the existing cluster responds",
    existing,
    {},
    "cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs",
  ],
  [
    "the cluster has another number of members",
    existing,
    { others: { members: [memberAt(urls.a), memberAt(urls.b)] } },
    "error validating peerURLs: member count is unequal",
  ],
  [
    "no member of the cluster has its peer URL",
    existing,
    { others: { members: ["http://10.0.0.8:1", urls.b, urls.c].map((url) => memberAt(url)) } },
    "error validating peerURLs: PeerURLs: " +
      `no match found for existing member (${formatId(idOf("http://10.0.0.8:1"))}, [http://10.0.0.8:1])`,
  ],
  [
    "the cluster is newer",
    existing,
    { others: { members: Object.values(urls).map((url) => memberAt(url)), clusterVersion: "3.8.0" } },
    "incompatible with current running cluster: its version is 3.8.0, this member's 3.7.1",
  ],
  [
    "the DNS lookup fails",
    {},
    { discovery: { kind: "look-up", lookUp: () => Promise.reject(new Error("no such host")) } },
    "error setting up initial cluster: no such host",
  ],
  [
    "it uses discovery to join an existing cluster",
    existing,
    meeting(async () => three),
    "discovery URL should not be set when joining existing initial cluster",
  ],
  [
    "discovery reports a full cluster",
    {},
    meeting(() => Promise.reject(new Error("discovery: cluster is full"))),
    "failed to join discovery cluster (discovery: cluster is full)",
  ],
  [
    "two discovered members have the same peer URL",
    {},
    meeting(async () => `a=${urls.a},b=${urls.a}`),
    `discovery cluster a=${urls.a},b=${urls.a} has duplicate url`,
  ],
  [
    "it is not among the discovered members",
    {},
    meeting(async () => `b=${urls.b}`),
    `couldn't find local name "a" in the initial cluster configuration`,
  ],
];
for (const [name, options, start, message] of refusals) {
  test(`a member's first start fails without writing a log, and can be retried, if ${name}`, async () => {
    const host = hostOf(start);
    await assert.rejects(host.begin(flags(options)), { message });
    const left = await host.disk.readdir(`${baseOptions.dataDir}/member`);
    assert.deepEqual([left, await host.disk.readdir(`${baseOptions.dataDir}/member/snap`)], [["snap"], []]);
    const next = hostOf({});
    next.disk = host.disk;
    await (await next.start()).stop();
  });
}

test("a restarted member ignores the bootstrap flags, valid or not", async () => {
  const host = new BareHost();
  const first = await host.start();
  const { memberId, clusterId } = first;
  await first.stop();
  const warnings: string[] = [];
  host.log = { ...host.log, warn: (message) => void warnings.push(message) };
  host.discovery = { kind: "join", token: "t", join: () => assert.fail("asked again") };
  const second = await host.start({
    name: "other",
    initialCluster: "zz=gopher://x",
    initialClusterState: "existing",
    initialClusterToken: "other",
    advertisePeerUrls: ["http://10.9.9.9:2380"],
  });
  assert.deepEqual([second.memberId, second.clusterId], [memberId, clusterId]);
  assert.deepEqual(second.membership.members[0]!.peerUrls, baseOptions.advertisePeerUrls);
  assert.deepEqual(warnings, ["discovery token is ignored since cluster already initialized; valid logs are found"]);
  await second.stop();
});

test("an interrupted first start resumes with the same flags, and is refused with flags that give a different member ID", async () => {
  const host = new BareHost();
  host.discovery = { kind: "join", token, join: async () => three };
  await madeLogOnly(host);
  const asked: boolean[] = [];
  host.discovery = {
    kind: "join",
    token,
    join: async ({ resuming }) => {
      asked.push(resuming);
      return three;
    },
  };
  const kept = formatId(idOf(urls.a));
  await assert.rejects(host.begin(flags({ advertisePeerUrls: [urls.b], name: "b" })), (error: Error) =>
    error.message.endsWith(`but its data directory was made for member ${kept} of ${formatId(foundedId)}`),
  );
  const member = await host.begin(flags());
  assert.deepEqual([member.memberId, asked], [idOf(urls.a), [true, true]]);
});

const foundedId = computeClusterId(Object.values(urls).map(idOf));

/** Interrupts a first start once its log exists and is still empty. */
async function madeLogOnly(host: BareHost): Promise<void> {
  for (let operation = 1; operation < 100; operation++) {
    const trial = new BareHost();
    trial.discovery = host.discovery;
    trial.disk.cutPowerAt(operation);
    await Promise.race([trial.begin(flags()), trial.disk.whenOff]);
    const left = trial.disk.cutPower({ survival: "all" });
    if (!(await Wal.exists(left, `${baseOptions.dataDir}/member/wal`))) continue;
    host.disk = left;
    return;
  }
  assert.fail("no log was made");
}

test("versionsIn() and clusterVersionIn() parse a peer's version response, and ignore values that are not version numbers", () => {
  const encode = (text: string) => new TextEncoder().encode(text);
  assert.equal(clusterVersionIn(encode('{"etcdserver":"3.4.23","etcdcluster":"3.4.0"}')), "3.4.0");
  assert.deepEqual(versionsIn(encode('{"etcdserver":"3.4.23","etcdcluster":"not_decided"}')), {
    server: "3.4.23",
    cluster: undefined,
  });
  assert.equal(versionsIn(encode('{"etcdserver":"x"}')), undefined);
  assert.equal(versionsIn(encode("404 page not found")), undefined);
});
