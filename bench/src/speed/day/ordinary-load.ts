/**
 * The default load of the `day` benchmark: 50 puts and 50 linearizable gets a second, a watcher on each member, and one
 * held lock.
 */
import { randomBytes, randomInt } from "node:crypto";
import { RangeRequest, RangeResponse, services, v3lockpb } from "@etcd-ts/proto";
import { eventually, type ProcessCluster, readTlsFiles } from "@etcd-ts/test";
import { callUnary, type LoadClient } from "../../generator/load-client.ts";
import { keyOf, putRequest } from "../../generator/requests.ts";
import { type HeldLease, holdLease, watchPrefix } from "../../generator/resident-clients.ts";
import { connectWire } from "../../generator/wire-client.ts";
import { compact, sharedCertificate } from "../shapes/index.ts";
import type { DayClients, DayLoad, Latencies, Period } from "./day-load.ts";
import { runPaced } from "./paced-calls.ts";

const perSecond = 50;
const keyCount = 500;
const valueBytes = 2048;
/** The TTL of the lock's lease, which is the default of `etcdctl lock`. */
const lockTtlSeconds = 10;

/** A load of puts, gets, watches and one lock, from clients that behave like grpc-go. */
export const ordinaryLoad: DayLoad = { writeName: "put", flags: ["--auto-compaction-retention=30s"], connect };

async function connect({ members }: ProcessCluster): Promise<DayClients> {
  const tls = readTlsFiles(await sharedCertificate());
  const connectToEach = () =>
    Promise.all(members.map(({ endpoint }) => connectWire(endpoint, { tls, isGoLike: true })));
  const writers = await connectToEach();
  const readers = await connectToEach();
  const residents = await connectToEach();

  const watchers = await Promise.all(residents.map((client) => watchPrefix(client, "key-")));
  const lock = await holdLock(residents[0]!);

  let putCount = 0;
  return {
    async run(period) {
      const latencies = await putAndGet({ writers, readers }, period);

      putCount += latencies.writes.count;
      const hasSeenAll = () => watchers.every(({ events }) => events === putCount);
      await eventually("every watcher has seen every put", async () => hasSeenAll() || undefined);
      return latencies;
    },
    async dropHistory() {
      const request = RangeRequest.encode(RangeRequest.create({ key: keyOf(0) }));
      const read = (response: Uint8Array) => RangeResponse.decode(response).header!.revision;
      await compact(writers[0]!, await callUnary(readers[0]!, { path: services.KV.Range.path, request, read }));
    },
    async close() {
      try {
        lock.stop();
      } finally {
        for (const client of [...writers, ...readers, ...residents]) client.close();
      }
    },
  };
}

async function holdLock(client: LoadClient): Promise<HeldLease> {
  const lease = await holdLease(client, lockTtlSeconds);
  const { LockRequest } = v3lockpb;
  const request = LockRequest.encode(LockRequest.create({ name: Buffer.from("lock"), lease: lease.id }));
  await callUnary(client, { path: services.Lock.Lock.path, request, read: () => {} });
  return lease;
}

async function putAndGet(
  { writers, readers }: Record<"writers" | "readers", readonly LoadClient[]>,
  { seconds, rateFactor }: Period,
): Promise<Latencies> {
  const put = (number: number) => {
    const request = putRequest(keyOf(randomInt(keyCount)), randomBytes(valueBytes));
    return callUnary(writers[number % writers.length]!, { path: services.KV.Put.path, request, read: () => {} });
  };
  const get = (number: number) => {
    const request = RangeRequest.encode(RangeRequest.create({ key: keyOf(randomInt(keyCount)) }));
    return callUnary(readers[number % readers.length]!, { path: services.KV.Range.path, request, read: () => {} });
  };

  const pace = { perSecond: rateFactor * perSecond, seconds };
  const [writes, reads] = await Promise.all([runPaced(put, pace), runPaced(get, pace)]);
  return { writes, reads };
}
