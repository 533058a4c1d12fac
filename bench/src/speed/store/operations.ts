/** The operations of the large-store benchmark, in an order that needs the least disk space. */
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { statSync } from "node:fs";
import { rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { CompactionRequest, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest } from "@etcd-ts/proto";
import { encodePod, Program } from "@etcd-ts/test";
import { LatencyHistogram } from "../../generator/latency-histogram.ts";
import {
  addLearner,
  call,
  encoded,
  type LargeStore,
  restartFollower,
  shutDown,
  startAgain,
  statusOf,
  storeBytesIn,
} from "./large-store.ts";
import { type Operation, observe } from "./observer.ts";

/** The number of concurrent requests during the fill, when they are single puts and when they are transactions. */
const writers = { single: 256, batched: 16 } as const;
const pages = { keys: 500, countMax: 200, msMax: 5000 } as const;
const distinctPods = 2000;
/**
 * The step between the numbers of consecutively used keys. It is a prime, so all keys are visited, in scattered order.
 */
const stride = 7_368_787;
/** The fraction of the keys that `compact` rewrites before it compacts, and the fraction that `delete` deletes. */
const shares = { updated: 0.1, deleted: 0.6 } as const;
/**
 * The time to wait before adding a member. etcd refuses a new member until the existing ones have been connected for
 * five seconds.
 */
const settleMs = 5500;

/** The keys and values that fill the store. */
export interface Data {
  readonly keys: number;
  /** How many times the fill writes each key. */
  readonly versions: number;
  /** The number of puts per request. Several puts are sent as one transaction. */
  readonly batch: number;
  /** Returns the value for the key with number `n`. */
  valueOf(n: number): Uint8Array;
}

/** The cluster, the data and the options that every operation gets. */
export interface Run {
  readonly binary: string;
  readonly store: LargeStore;
  readonly data: Data;
  /** Whether to evict the data from the page cache before the restart and the restore. */
  readonly isCold: boolean;
  /**
   * Whether the cluster keeps serving. If so, only a follower restarts, and the members keep running during the
   * restore.
   */
  readonly isLive: boolean;
}

/**
 * Returns a function that produces values: encoded Kubernetes pods if `kind` is "pods", and otherwise `kind` random
 * bytes.
 */
export function valuesOf(kind: "pods" | number): Data["valueOf"] {
  if (kind === "pods") {
    const pods = Array.from({ length: distinctPods }, (_, n) => encodePod(n * 7));
    return (n) => pods[n % distinctPods]!;
  }
  const noise = randomBytes(kind + 65_536);
  return (n) => noise.subarray(n % 65_536, (n % 65_536) + kind);
}

/**
 * Map from an operation's name to the function that runs it. `fill` must run first, and `restore` needs the file that
 * `save` writes.
 */
export const operations: Readonly<Record<string, (run: Run) => Promise<void>>> = {
  fill: (run) =>
    observe(run.store, {
      name: "fill",
      hasPuts: true,
      run: async () => `${await putKeys(run, run.data.keys * run.data.versions)}, ${await sizeOf(run)}`,
    }),
  page: (run) => observe(run.store, { name: "page", hasPuts: true, run: () => readPages(run) }),
  hash: ({ store }) =>
    observe(
      store,
      silent("hash", () => call(store.client, "Maintenance/HashKV")),
    ),
  restart: (run) => (run.isLive ? restartOne(run) : restartAll(run)),
  async add({ store }) {
    if (store.cluster.members.length > 1) await sleep(settleMs);
    const added: (() => Promise<void>)[] = [];
    await observe(
      store,
      silent("add member", async () => added.push(await addLearner(store))),
    );
    await added[0]!();
  },
  async compact(run) {
    await putKeys(run, Math.ceil(run.data.keys * shares.updated));
    await observe(
      run.store,
      silent("compact", () => compact(run)),
    );
  },
  defrag: (run) =>
    observe(run.store, {
      name: "defragment",
      hasPuts: true,
      run: () => call(run.store.client, "Maintenance/Defragment").then(() => sizeOf(run)),
    }),
  save: (run) =>
    observe(run.store, {
      name: "snapshot save",
      hasPuts: true,
      async run(watch) {
        const args = ["--endpoints", run.store.cluster.processes[0]!.endpoint, "snapshot", "save", snapshotOf(run)];
        await runTool(join(dirname(run.binary), "etcdctl"), { args, watch });
        return `snapshot ${megabytes(statSync(snapshotOf(run)).size)}`;
      },
    }),
  async delete(run) {
    const range = { key: keyOf(0), rangeEnd: keyOf(Math.floor(run.data.keys * shares.deleted)) };
    // On either server the request may time out and still be applied, so its error is not fatal.
    const request = () =>
      call(run.store.client, "KV/DeleteRange", encoded(DeleteRangeRequest, range)).then(() => undefined, String);
    await observe(run.store, { name: "delete 60 %", hasPuts: true, run: request });
    await observe(
      run.store,
      silent("compact them", () => compact(run)),
    );
  },
  async restore(run) {
    if (!run.isLive) {
      await shutDown(run.store);
      for (const member of [...run.store.cluster.members]) {
        run.store.cluster.forget(member);
        await rm(member.dataDir, { recursive: true });
      }
    }
    if (run.isCold) await evictFromCache(snapshotOf(run));
    const dataDir = join(run.store.cluster.dir, "restored");
    const args = ["snapshot", "restore", snapshotOf(run), "--data-dir", dataDir];
    await observe(run.store, {
      name: "restore",
      hasPuts: run.isLive,
      async run(watch) {
        await runTool(join(dirname(run.binary), "etcdutl"), { args, watch });
        return `file ${megabytes(await storeBytesIn(dataDir))}`;
      },
    });
  },
};

function silent(name: string, run: () => Promise<unknown>): Operation {
  return { name, hasPuts: true, run: () => run().then(() => undefined) };
}

async function restartAll({ store, isCold }: Run): Promise<void> {
  await shutDown(store);
  if (isCold) await evictFromCache(store.cluster.dir);
  await observe(store, { ...silent("restart", () => startAgain(store)), hasPuts: false });
}

function restartOne({ store, isCold }: Run): Promise<void> {
  const whileStopped = isCold ? evictFromCache : async () => {};
  return observe(
    store,
    silent("restart one", () => restartFollower(store, whileStopped)),
  );
}

function keyOf(n: number): Uint8Array {
  return Buffer.from(`/registry/pods/default/pod-${String(n).padStart(10, "0")}`);
}

function snapshotOf({ store }: Run): string {
  return join(store.cluster.dir, "snapshot.db");
}

/** Evicts all files at or below `path` from the page cache. It runs GNU dd, because Node has no `posix_fadvise`. */
async function evictFromCache(path: string): Promise<void> {
  const dd = ["dd", "if={}", "iflag=nocache", "count=0", "status=none"];
  await promisify(execFile)("find", [path, "-type", "f", "-exec", ...dd, ";"]);
}

function megabytes(bytes: number): string {
  return `${(bytes / 1e6).toFixed(0)} MB`;
}

async function sizeOf({ store }: Run): Promise<string> {
  return `dbSize ${megabytes((await statusOf(store.client)).dbSize)}`;
}

async function putKeys({ store, data }: Run, count: number): Promise<string> {
  const latencies = new LatencyHistogram();
  let next = 0;
  const write = async () => {
    while (next < count) {
      const puts = Array.from({ length: Math.min(data.batch, count - next) }, () => {
        const n = (next++ * stride) % data.keys;
        return PutRequest.create({ key: keyOf(n), value: data.valueOf(n) });
      });
      const startedMs = performance.now();
      if (data.batch === 1) {
        await call(store.client, "KV/Put", encoded(PutRequest, puts[0]!));
      } else {
        const success = puts.map((requestPut) => RequestOp.create({ requestPut }));
        await call(store.client, "KV/Txn", encoded(TxnRequest, { success }));
      }
      latencies.record(performance.now() - startedMs);
    }
  };
  const clients = data.batch === 1 ? writers.single : writers.batched;
  await Promise.all(Array.from({ length: clients }, write));
  return `p99 ${latencies.percentileMs(0.99).toFixed(0)} ms with ${clients} clients`;
}

async function readPages({ store, data }: Run): Promise<string> {
  const latencies = new LatencyHistogram();
  const endMs = performance.now() + pages.msMax;
  while (latencies.count < pages.countMax && performance.now() < endMs) {
    const key = keyOf((latencies.count * stride) % Math.max(1, data.keys - pages.keys));
    const startedMs = performance.now();
    await call(store.client, "KV/Range", encoded(RangeRequest, { key, rangeEnd: keyOf(data.keys), limit: pages.keys }));
    latencies.record(performance.now() - startedMs);
  }
  const [p50, p99] = [0.5, 0.99].map((share) => latencies.percentileMs(share).toFixed(1));
  return `${latencies.count} pages of ${pages.keys} keys: p50 ${p50} ms, p99 ${p99} ms`;
}

async function compact({ store }: Run): Promise<void> {
  const { revision } = (await statusOf(store.client)).header!;
  await call(store.client, "KV/Compact", encoded(CompactionRequest, { revision, physical: true }));
}

async function runTool(path: string, { args, watch }: { args: string[]; watch(pid: number): void }): Promise<void> {
  const tool = new Program([path, ...args], { outputLengthMax: 4_096 });
  watch(tool.pid);
  const { code } = await tool.exited;
  if (code !== 0) throw new Error(`${path} exited with ${code}: ${tool.stderr}`);
}
