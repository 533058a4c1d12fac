/**
 * Injects failures of one of two members, of their witness, or of one of two sites. After each failure, writes must
 * resume within 5 s and hashes must match.
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { ApiServer, ConfigMapLoad } from "../../compatibility/kubernetes/index.ts";
import { type ClusterMember, Link, type Place, type ProcessCluster } from "../../harness/index.ts";
import { makeCa, makeCert } from "../../programs/process/index.ts";
import type { Arena } from "../../resilience/chaos/index.ts";
import { type Destination, openFolder } from "../backup/index.ts";
import { openMinio } from "./minio.ts";
import { expectStatus, withCluster } from "./with-cluster.ts";

const outageMsMax = 5_000;
const probeEveryMs = 100;

/** The context of a scenario: a temporary folder, the network, and a function that prints progress. */
export interface Stage {
  readonly dir: string;
  readonly arena: Arena;
  print(line: string): void;
}

/** A running witness store. `place` returns the host and ports for a member that can reach it. */
interface Store extends Pick<Destination, "url" | "start" | "stop"> {
  place(name: string): Promise<Place>;
}

interface Fault {
  /** A pattern that `etcdctl witness status` must match at the leader during the fault. */
  readonly status: RegExp;
  begin(): unknown;
  end(): unknown;
}

/**
 * Injects each fault into a two-member cluster that backs kube-apiserver. With `isSample`, injects only the first two
 * faults.
 */
export async function runFaults(stage: Stage & { store: "s3" | "folder"; isSample: boolean }): Promise<void> {
  const { dir, arena, print, isSample } = stage;
  await makeCa(dir, "ca");
  await makeCert(dir, "kube-apiserver", "ca");
  const store = await (stage.store === "s3" ? openS3Store(stage) : openFolderStore(stage));
  const api = new ApiServer(dir);
  let count = 0;
  const write = async () => {
    const body = { metadata: { name: `probe-${count++}` }, data: { state: "probe" } };
    assert.equal(
      (await api.request({ method: "POST", path: "/api/v1/namespaces/default/configmaps", body })).status,
      201,
    );
  };
  await withCluster({ place: store.place, flags: ["--witness-url", store.url] }, async (cluster) => {
    await api.start(cluster.members.map(({ clientUrl }) => clientUrl));
    const load = new ConfigMapLoad(api);
    const cutLink = () => partition(arena, [cluster.members.slice(0, 1), cluster.members.slice(1)]);
    const faults: Record<string, (leader: ClusterMember) => Fault> = {
      "kill the leader": (leader) => outage(cluster, [leader]),
      "cut the link": cutLink,
      "kill the follower": (leader) =>
        outage(
          cluster,
          cluster.members.filter((member) => member !== leader),
        ),
      "shut down the leader": (leader) => ({
        ...outage(cluster, [leader]),
        begin: () => void leader.process?.kill("SIGTERM"),
      }),
      "stop the witness": () => ({
        status: /state: not-ready.*cannot use the witness/s,
        begin: store.stop,
        end: store.start,
      }),
    };
    try {
      for (const [name, faultOf] of Object.entries(faults).slice(0, isSample ? 2 : undefined)) {
        await expectReady(cluster);
        print(`${name}: ${await survive(cluster, { fault: faultOf(await cluster.leader()), write })}`);
      }
    } finally {
      await load.stop();
    }
    await api.waitUntilReady();
    await load.expectNothingLost();
    print(`none of ${load.acknowledged} acknowledged writes is lost; ${load.failed} failed`);
  }).finally(() => Promise.all([api.stop(), store.stop()]));
}

/**
 * Tests a cluster of two sites with two members each, first with the loss of the leader's site, and then with the loss
 * of the link between the sites.
 */
export async function runSites(stage: Stage): Promise<void> {
  const { url, place } = await openFolderStore(stage);
  await withCluster({ count: 4, place, flags: ["--witness-url", url] }, async (cluster) => {
    const { members } = cluster;
    const write = () => Promise.any(members.map(({ client }) => client.call("KV.Put", { key: Buffer.from("k") })));
    await expectReady(cluster);
    const leader = await cluster.leader();
    const first = members.slice(0, 2);
    const second = members.slice(2);
    const faults = {
      "kill the leader's site": outage(cluster, first.includes(leader) ? first : second),
      "cut the link between the sites": partition(stage.arena, [first, second]),
    };
    for (const [name, fault] of Object.entries(faults))
      stage.print(`${name}: ${await survive(cluster, { fault, write })}`);
  });
}

/**
 * Injects a fault into a ready cluster, repairs it, and checks that the cluster is ready again. Returns a one-line
 * summary.
 */
async function survive(
  cluster: ProcessCluster,
  { fault, write }: { fault: Fault; write(): Promise<unknown> },
): Promise<string> {
  await fault.begin();
  const outageMs = await longestOutageMs(write);
  assert.ok(outageMs < outageMsMax, `no write was acknowledged for ${outageMs} ms`);
  await expectStatus(await cluster.leader(), fault.status);
  await fault.end();
  await expectReady(cluster);
  await cluster.agreeOnKeys();
  return `longest pause of writes ${outageMs} ms; hashes are equal`;
}

/**
 * Starts writes at a fixed rate for longer than the allowed outage. Returns the longest time without an
 * acknowledgement.
 */
async function longestOutageMs(write: () => Promise<unknown>): Promise<number> {
  const timesMs = [performance.now()];
  while (performance.now() < timesMs[0]! + outageMsMax + 1_000) {
    write().then(
      () => timesMs.push(performance.now()),
      () => {},
    );
    await sleep(probeEveryMs);
  }
  timesMs.push(performance.now());
  return Math.round(Math.max(...timesMs.slice(1).map((ms, at) => ms - timesMs[at]!)));
}

async function expectReady({ members }: ProcessCluster): Promise<void> {
  for (const member of members) await expectStatus(member, /state: ready/);
}

function outage(cluster: ProcessCluster, members: readonly ClusterMember[]): Fault {
  return {
    status: /state: degraded/,
    begin: () => Promise.all(members.map(({ process }) => process?.kill())),
    end: () => Promise.all(members.map((member) => member.process?.exited.then(() => cluster.run(member)))),
  };
}

function partition(arena: Arena, [left, right]: readonly [ClusterMember[], ClusterMember[]]): Fault {
  const begin = () => {
    for (const [one, other] of left.flatMap((a) => right.map((b) => [a.name, b.name] as const))) {
      arena.cut(one, other);
      arena.cut(other, one);
    }
  };
  return { status: /state: degraded/, begin, end: () => arena.heal() };
}

async function openFolderStore({ dir, arena }: Stage): Promise<Store> {
  return { ...(await openFolder(dir)), place: (name) => arena.place(name) };
}

/**
 * Starts MinIO as the witness store. Each member reaches it through a proxy port on its own loopback, set in
 * `AWS_ENDPOINT_URL_S3`.
 */
async function openS3Store({ dir, arena }: Stage): Promise<Store> {
  const minio = await openMinio(dir);
  const place = async (name: string): Promise<Place> => {
    const found = await arena.place(name);
    const { port } = await Link.open(() => minio.port, found.via);
    return { ...found, env: { ...found.env, AWS_ENDPOINT_URL_S3: `http://127.0.0.1:${port}` } };
  };
  return { ...minio, url: "s3://bucket/etcd", place };
}
