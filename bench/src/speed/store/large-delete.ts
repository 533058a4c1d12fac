/**
 * The large-delete benchmark. It kills all three members during a delete, and restarts them.
 * Then it revokes a lease with many keys and deletes a large prefix, while a client of each member renews a short
 * lease. It fails if a lease is lost, the term changes, a renewal takes 250 ms, or the members differ after the kill.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { LeaseGrantRequest, PutRequest, RequestOp, TxnRequest } from "@etcd-ts/proto";
import type { ServerProcess } from "@etcd-ts/test";
import { call, encoded, type LargeStore, startAgain, startLargeStore, statusOf } from "./large-store.ts";

const renewalMsMax = 250;
const retriesMax = 8;
const putsPerTxn = 125;
const largeLease = 99n;
const prefix = { key: btoa("/big/"), range_end: btoa("/big0") };

/** Runs the benchmark against a server program, and returns the exit code. */
export async function main(args: string[], binary: string): Promise<number> {
  const options = {
    keys: { type: "string", default: "3000000" },
    leased: { type: "string", default: "300000" },
    killed: { type: "string", default: "300000" },
  } as const;
  const { values } = parseArgs({ args, options });
  const store = await startLargeStore(3, { binary });
  try {
    await fill(store, { count: Number(values.killed), lease: 0n });
    const passed = [await killDuringDelete(store, Number(values.killed))];
    const first = store.cluster.processes[0]!;
    await call(store.client, "Lease/LeaseGrant", encoded(LeaseGrantRequest, { id: largeLease, ttl: 3600 }));
    await fill(store, { count: Number(values.leased), lease: largeLease });
    passed.push(await observe(store, "revoke", () => post(first, "lease/revoke", { ID: String(largeLease) })));
    await fill(store, { count: Number(values.keys), lease: 0n });
    passed.push(await observe(store, "delete", () => post(first, "kv/deleterange", prefix)));
    return passed.includes(false) ? 1 : 0;
  } finally {
    store.client.close();
    await store.cluster.stop();
  }
}

async function post({ endpoint }: ServerProcess, path: string, body: object): Promise<Record<string, unknown>> {
  const response = await fetch(`http://${endpoint}/v3/${path}`, { method: "POST", body: JSON.stringify(body) });
  return (await response.json()) as Record<string, unknown>;
}

async function fill(store: LargeStore, { count, lease }: { count: number; lease: bigint }): Promise<void> {
  let next = 0;
  const put = () => RequestOp.create({ requestPut: PutRequest.create({ key: Buffer.from(`/big/${next++}`), lease }) });
  const write = async () => {
    while (next < count) {
      const success = Array.from({ length: Math.min(putsPerTxn, count - next) }, put);
      // Writes can time out while the members commit an earlier delete.
      const send = () => call(store.client, "KV/Txn", encoded(TxnRequest, { success }));
      let sent = send();
      for (let retry = 0; retry < retriesMax; retry++) sent = sent.catch(send);
      await sent;
    }
  };
  await Promise.all(Array.from({ length: 16 }, write));
}

async function postUntilServed(member: ServerProcess, path: string, body: object): Promise<Record<string, unknown>> {
  for (let attempt = 0; attempt < 100; attempt++, await sleep(100)) {
    const response = await post(member, path, body);
    if (response["header"] !== undefined) return response;
  }
  throw new Error(`${member.endpoint} does not serve ${path}`);
}

/** Resolves with the number of keys under the prefix, once a member can serve a linearizable read. */
async function countAt(member: ServerProcess): Promise<number> {
  const { count = 0 } = await postUntilServed(member, "kv/range", { ...prefix, count_only: true });
  return Number(count);
}

/**
 * Resolves with the member's `etcd_debugging_mvcc_keys_total` metric, which falls gradually while a large delete is
 * applied.
 */
async function gaugeAt({ endpoint }: ServerProcess): Promise<number> {
  const metrics = await (await fetch(`http://${endpoint}/metrics`)).text();
  return Number(/^etcd_debugging_mvcc_keys_total (\S+)/m.exec(metrics)?.[1]);
}

async function observe(store: LargeStore, name: string, operation: () => Promise<unknown>): Promise<boolean> {
  const { raftTerm } = await statusOf(store.client);
  let isRunning = true;
  let slowestMs = 0;
  let failures = 0;
  const renewing = store.cluster.processes.map(async (member) => {
    const { ID } = await post(member, "lease/grant", { TTL: 2 });
    for (; isRunning; await sleep(100)) {
      const sentMs = performance.now();
      const { result } = await post(member, "lease/keepalive", { ID });
      slowestMs = Math.max(slowestMs, performance.now() - sentMs);
      if ((result as { TTL?: string } | undefined)?.TTL === undefined) failures++;
    }
  });
  await sleep(1000);
  const beganMs = performance.now();
  await operation();
  const left = Math.max(...(await Promise.all(store.cluster.processes.map(countAt))));
  const tookMs = Math.round(performance.now() - beganMs);
  // A member with a large delete to commit accepts writes only after that commit.
  await Promise.all(
    store.cluster.processes.map((member) => postUntilServed(member, "kv/put", { key: btoa("/small") })),
  );
  await sleep(2000);
  isRunning = false;
  await Promise.all(renewing);
  const elections = (await statusOf(store.client)).raftTerm - raftTerm;
  console.log(name, { tookMs, left, slowestRenewalMs: Math.round(slowestMs), failedRenewals: failures, elections });
  return left + failures + elections === 0 && slowestMs < renewalMsMax;
}

async function killDuringDelete(store: LargeStore, keys: number): Promise<boolean> {
  const deleting = post(store.cluster.processes[0]!, "kv/deleterange", prefix).then(
    () => false,
    () => true,
  );
  let leftAtKill = keys;
  for (let poll = 0; poll < 10_000 && leftAtKill > 0.8 * keys; poll++)
    leftAtKill = await gaugeAt(store.cluster.processes[0]!);
  await store.cluster.kill();
  const wasInterrupted = await deleting;
  store.client.close();
  await startAgain(store);
  const counts = await Promise.all(store.cluster.processes.map(countAt));
  const hashes = await Promise.all(store.cluster.processes.map(hashAt));
  console.log("kill", { wasInterrupted, leftAtKill, counts, hashes });
  const isWhole = counts.every((count) => count === 0) || counts.every((count) => count === keys);
  return wasInterrupted && isWhole && hashes.every((hash) => hash !== undefined && hash === hashes[0]);
}

async function hashAt(member: ServerProcess): Promise<unknown> {
  const { hash } = await post(member, "maintenance/hashkv", {});
  return hash;
}
