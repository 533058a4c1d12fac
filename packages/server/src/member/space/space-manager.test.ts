import assert from "node:assert/strict";
import { test } from "node:test";
import { AlarmType, CompactionRequest, DeleteRangeRequest, PutRequest } from "@etcd-ts/proto";
import { silentLogger } from "../../ports/index.ts";
import { BareCluster } from "../testing/index.ts";

const bytes = (text: string) => new TextEncoder().encode(text);

/** Starts three members, and writes to them until the NOSPACE alarm is active. */
async function fullCluster(autoDisarmNospace: boolean) {
  const cluster = new BareCluster({ quotaBackendBytes: 1_000_000, autoDisarmNospace });
  const warnings: Record<string, unknown>[] = [];
  cluster.log = { ...silentLogger, warn: (message, fields) => void warnings.push({ message, ...fields }) };
  await cluster.found(3);
  const leader = cluster.leader!.member!;
  const propose = (field: "put" | "deleteRange" | "compaction", request: Uint8Array) =>
    cluster.finish(new Promise((resolve) => leader.propose(field, request, resolve)));
  for (let i = 0; leader.admits(20_000); i++) {
    const key = bytes(`/app/${i % 4 === 0 ? "small" : "large"}/${i}`);
    await propose("put", PutRequest.encode(PutRequest.create({ key, value: new Uint8Array(20_000) })));
  }
  const isArmed = () => leader.alarms.isActive(AlarmType.NOSPACE);
  await cluster.until(isArmed);
  const pass = async (seconds: number) => {
    for (let i = 0; i < 20 * seconds; i++) await cluster.pass(50);
  };
  const makeRoom = async () => {
    const large = DeleteRangeRequest.create({ key: bytes("/app/large/"), rangeEnd: bytes("/app/large0") });
    await propose("deleteRange", DeleteRangeRequest.encode(large));
    await propose("compaction", CompactionRequest.encode({ revision: leader.store.currentRevision, physical: false }));
    await pass(5);
  };
  return { cluster, warnings, isArmed, pass, makeRoom };
}

test("with autoDisarmNospace, the NOSPACE alarm stays while the store is full, and is disarmed once there is room", async () => {
  const { isArmed, pass, makeRoom } = await fullCluster(true);
  await pass(5);
  assert.equal(isArmed(), true);
  await makeRoom();
  assert.equal(isArmed(), false);
});

test("the NOSPACE alarm is not disarmed while a member is down, and a warning says that the member is unreachable", async () => {
  const { cluster, warnings, isArmed, makeRoom } = await fullCluster(true);
  await cluster.kill(cluster.hosts.find((host) => host !== cluster.leader)!);
  await makeRoom();
  await cluster.until(() => warnings.some(({ reason }) => /is unreachable/.test(String(reason))));
  assert.equal(isArmed(), true);
});

test("each member logs the largest prefixes once at 80% of the quota, and without autoDisarmNospace the alarm stays", async () => {
  const { warnings, isArmed, pass, makeRoom } = await fullCluster(false);
  await pass(15);
  const lists = warnings.filter(({ message }) => /80%/.test(String(message))).map((one) => one["largest-prefixes"]);
  const prefixes = (lists as { prefix: string }[][]).map((list) => list.map(({ prefix }) => prefix));
  assert.deepEqual(prefixes, Array(3).fill(["/app/", "/app/large/", "/app/small/"]));
  await makeRoom();
  assert.equal(isArmed(), true);
});
