/** The events that take more than a few calls. Each returns once the cluster is back in normal operation. */
import assert from "node:assert/strict";
import { renameSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { type ClusterMember, runProgram, tlsFilesIn } from "../../../harness/index.ts";
import { makeCert } from "../../../programs/process/index.ts";
import { certOptions, type Day, rangeOf } from "./day.ts";

/** Returns an event during which the watched keys change, and the applications read and write. */
export function underLoad(operation: (day: Day) => Promise<unknown>): (day: Day) => Promise<unknown> {
  return (day) => {
    let isRunning = true;
    const load = async () => {
      while (isRunning) {
        for (const app of day.apps) app.startRound("during");
        await day.publish();
        await sleep(1_000);
      }
    };
    return Promise.all([load(), operation(day).finally(() => (isRunning = false))]);
  };
}

/** Replaces the certificate and key that all processes use. */
export async function renewCertificate({ dir, tls }: Day): Promise<void> {
  await makeCert(dir, "renewed", "ca", certOptions);
  const renewed = tlsFilesIn(dir, "renewed");
  renameSync(renewed.key, tls.key);
  renameSync(renewed.cert, tls.cert);

  // etcd-ts reloads the files within a second.
  await sleep(2_000);
}

/** Compacts at the current revision, and defragments every member. */
export async function compactAndDefragment(day: Day): Promise<void> {
  await compact(day, day.cluster.member("m1"));
  for (const member of day.cluster.members) await day.call("Maintenance.Defragment", {}, member);
}

async function compact(day: Day, member: ClusterMember): Promise<void> {
  const { header } = await day.call("KV.Range", rangeOf("data"), member);
  // A compaction cannot be repeated, so its only attempt gets enough time for a busy machine.
  await member.client.call("KV.Compact", { revision: header.revision, physical: true }, 120_000);
}

/** Transfers leadership to the member that single-endpoint libraries use, and away from it. */
export async function moveLeader({ cluster }: Day): Promise<void> {
  for (const name of ["m3", "m2"]) await cluster.lead(cluster.member(name));
}

/** Restarts each member gracefully, once the previous one is healthy. */
export async function restartMembers(day: Day): Promise<void> {
  for (const member of day.cluster.members) {
    await member.process?.stop();
    await day.run(member, "existing");
  }
}

/** The quota that `returnAfterChurn` expects. Its store takes about half of that, and its writes exceed it. */
export const churnQuotaBytes = 64 * 2 ** 20;

/** Stops m2 while 11,000 puts overwrite a few keys, with a compaction after each tenth of them, and starts it again. */
export async function returnAfterChurn(day: Day): Promise<void> {
  const leader = day.cluster.member("m1");
  const absent = day.cluster.member("m2");
  const putOf = (key: string, bytes: number) => ({ key: Buffer.from(key), value: Buffer.alloc(bytes, "x") });

  for (let batch = 0; batch < 34; batch++) {
    const success = Array.from({ length: 100 }, (_, index) => ({
      requestPut: putOf(`/bulk/${batch}/${index}`, 7_900),
    }));
    await day.call("KV.Txn", { success }, leader);
  }
  await absent.process?.stop();

  const puts = Array.from({ length: 50 }, (_, index) => putOf(`/churn/${index}`, 6_000));
  for (let round = 0; round < 10; round++) {
    // A watch resumes after its last event, so one that got none would need a compacted revision on any server.
    await day.publish();
    for (let count = 0; count < 22; count++) await Promise.all(puts.map((put) => day.call("KV.Put", put, leader)));
    await compact(day, leader);
  }

  // Each compaction takes seconds, as on a store of real size, so a replay of the missed writes runs ahead of them.
  await day.run(absent, "existing", ["--compaction-batch-limit=100", "--compaction-sleep-interval=100ms"]);
  // A linearizable read waits until the member has caught up.
  await day.call("KV.Range", rangeOf("data"), absent);
}

/** Removes the leader, which is every application's first endpoint, and adds a member with a new address. */
export async function replaceMember(day: Day): Promise<void> {
  const { cluster } = day;
  const old = cluster.member("m1");
  const { header } = await day.call("Maintenance.Status", {}, old);
  await day.call("Cluster.MemberRemove", { ID: header.memberId }, cluster.member("m2"));
  await old.process?.stop();
  cluster.forget(old);

  const added = await cluster.plan("m4");
  await day.call("Cluster.MemberAdd", { peerURLs: [added.peerUrl] });
  await day.run(added, "existing");
}

/** Drops every packet from or to the proxy and these ports for 20 s. Call it only in a private network namespace. */
export async function dropPackets({ proxyPort }: Day, memberPorts: readonly number[]): Promise<void> {
  const table = `inet loss${proxyPort}`;
  const ports = [proxyPort, ...memberPorts].join();

  // TCP keepalive commonly probes after 15 or 30 s of silence, so idle connections lose their probes.
  await sleep(24_000);
  await nft([
    `add table ${table}`,
    `add chain ${table} in { type filter hook input priority 0; }`,
    `add rule ${table} in tcp sport { ${ports} } drop`,
    `add rule ${table} in tcp dport { ${ports} } drop`,
  ]);
  await sleep(20_000);
  await nft([`delete table ${table}`]);
}

async function nft(commands: readonly string[]): Promise<void> {
  const { code, stderr } = await runProgram("nft", [commands.join("; ")]);
  assert(code === 0, `nft failed: ${stderr}`);
}

/** Waits until every token has expired that is not used or renewed meanwhile. */
export function outliveTokens({ setup }: Day): Promise<void> {
  return sleep((setup.tokenTtlSeconds + 3) * 1_000);
}

/** Returns a step that pauses all applications for at least this long, while 20 MB of events fill their sockets. */
export function pauseReaders(seconds: number): (day: Day) => Promise<void> {
  return async (day) => {
    for (const app of day.apps) app.signalGroup("SIGSTOP");
    const pause = sleep(seconds * 1_000);
    for (let count = 0; count < 40; count++) await day.publish("x".repeat(250_000));

    await pause;
    for (const app of day.apps) app.signalGroup("SIGCONT");
  };
}
