/** Starts, restarts and grows the cluster of the large-store benchmarks, and sends requests to it. */
import { statSync } from "node:fs";
import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { MemberAddRequest, MemberAddResponse, MemberRemoveRequest, StatusResponse } from "@etcd-ts/proto";
import { type ClusterOptions, ProcessCluster, type ServerProcess } from "@etcd-ts/test";
import type { LoadClient } from "../../generator/load-client.ts";
import { connectWire } from "../../generator/wire-client.ts";

const startTimeoutMs = 3_600_000;
const pollMs = 50;
const noBytes = new Uint8Array(0);

/** Sends one request, such as `KV/Put`; resolves with a copy of the response. */
export function call(client: LoadClient, method: string, request: Uint8Array = noBytes): Promise<Uint8Array> {
  return new Promise((resolve, reject) =>
    client.unary(`/etcdserverpb.${method}`, request, (error, response) =>
      error === undefined ? resolve(new Uint8Array(response)) : reject(new Error(`${method} failed: ${error}`)),
    ),
  );
}

interface RequestCodec<Request> {
  create(fields: Partial<Request>): Request;
  encode(request: Request): Uint8Array;
}

/** Returns the bytes of a request with these fields. */
export function encoded<Request>(codec: RequestCodec<Request>, fields: Partial<Request>): Uint8Array {
  return codec.encode(codec.create(fields));
}

/** A cluster, and the connection to its first member that the load uses. */
export interface LargeStore {
  readonly cluster: ProcessCluster;
  /** The current connection to the first member. `startAgain` replaces it. */
  client: LoadClient;
}

/** Bootstraps a cluster with a quota and a start timeout large enough for any store, and connects to it. */
export async function startLargeStore(
  members: number,
  options: Pick<ClusterOptions, "binary" | "parentDir">,
): Promise<LargeStore> {
  const flags = ["--quota-backend-bytes", String(2 ** 40)];
  const cluster = await ProcessCluster.start(members, { ...options, flags, startTimeoutMs });
  return { cluster, client: await connectWire(cluster.members[0]!.endpoint) };
}

/** Returns the status of the member that a client is connected to. */
export async function statusOf(client: LoadClient): Promise<StatusResponse> {
  return StatusResponse.decode(await call(client, "Maintenance/Status"));
}

/** Stops all members gracefully, however long that takes, and keeps their data. */
export async function shutDown({ cluster, client }: LargeStore): Promise<void> {
  client.close();
  await Promise.all(cluster.processes.map((server) => server.kill("SIGTERM")));
}

/** Restarts the stopped members, and reconnects the client once all of them serve requests. */
export async function startAgain(store: LargeStore): Promise<void> {
  await store.cluster.runAll();
  store.client = await connectWire(store.cluster.members[0]!.endpoint);
}

/**
 * Restarts a follower other than the first member, and resolves when it serves and has caught up. Needs three members.
 */
export async function restartFollower(
  { cluster, client }: LargeStore,
  whileStopped: (dataDir: string) => Promise<void>,
): Promise<void> {
  const second = await probe(cluster.member("m2").endpoint);
  const follower = cluster.member(second!.leader === second!.header!.memberId ? "m3" : "m2");

  await follower.process!.kill("SIGTERM");
  await whileStopped(follower.dataDir);

  await cluster.run(follower);
  await waitForRevision(follower.process!, (await statusOf(client)).header!.revision);
}

/**
 * Adds a learner and waits until it has caught up with the current revision. Resolves with a function that removes the
 * learner.
 */
export async function addLearner({ cluster, client }: LargeStore): Promise<() => Promise<void>> {
  const learner = await cluster.plan("learner");
  const { revision } = (await statusOf(client)).header!;

  const request = encoded(MemberAddRequest, { peerUrls: [learner.peerUrl], isLearner: true });
  const { member } = MemberAddResponse.decode(await call(client, "Cluster/MemberAdd", request));
  const server = await cluster.spawn(learner, "existing");
  await waitForRevision(server, revision);

  return async () => {
    await server.kill();
    cluster.forget(learner);
    await call(client, "Cluster/MemberRemove", encoded(MemberRemoveRequest, { id: member!.id }));
    await rm(learner.dataDir, { recursive: true });
  };
}

async function waitForRevision(server: ServerProcess, revision: number): Promise<void> {
  const deadline = performance.now() + startTimeoutMs;
  while (((await probe(server.endpoint))?.header?.revision ?? 0) < revision) {
    if (!server.alive) throw new Error(`a member exited: ${server.output}`);
    if (performance.now() > deadline) throw new Error(`a member did not reach revision ${revision}: ${server.output}`);
    await sleep(pollMs);
  }
}

/**
 * Returns a member's status, or undefined if the member is not serving. It opens a new connection, so that the measured
 * time includes no reconnect backoff.
 */
async function probe(endpoint: string): Promise<StatusResponse | undefined> {
  const client = await connectWire(endpoint).catch(() => undefined);
  const status = client && (await statusOf(client).catch(() => undefined));
  client?.close();
  return status;
}

/** Returns the number of bytes that the backend database files of a data directory occupy on disk. */
export async function storeBytesIn(dataDir: string): Promise<number> {
  const names = await readdir(join(dataDir, "member"), { recursive: true });
  const files = names.filter((name) => /(^snap\/db|\/data\.mdb)$/.test(name));
  return files.reduce((sum, name) => sum + statSync(join(dataDir, "member", name)).blocks * 512, 0);
}
