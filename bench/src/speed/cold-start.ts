/**
 * Measures startup time: until one or three empty members pass `/health`, and until three killed members accept a write
 * again. `cpuUsPerOp` is the members' CPU time until then, and `rssMb` their memory at that time.
 */
import { once } from "node:events";
import { request } from "node:http";
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { ProcessCluster, type ServerProcess } from "@etcd-ts/test";
import { inTurn } from "../measuring/in-turn.ts";
import { type Measurement, residentMb } from "../measuring/measurement.ts";
import { type Binaries, cpuUsOf, type Effort, type Side, sides, targetOf } from "../measuring/servers.ts";
import { type Row, rowOf } from "./report.ts";

const attemptMs = 250;
/** Interval between polls of a starting member. Polling faster would take CPU time away from it. */
const lookMs = 10;
const giveUpMs = 60_000;
/** The pause between the last writes and killing the members. */
const settleMs = 1_000;
const keysBefore = 100;

/** The startup measurements, keyed by row name. */
export const coldStarts = {
  "start-1": (binary: string) => bootstrap(binary, 1),
  "start-3": (binary: string) => bootstrap(binary, 3),
  "restart-3": recover,
} as const;

/**
 * Runs the named startup measurement on etcd-ts and Go etcd alternately, `effort.starts` times each, and returns its
 * row.
 */
export async function measureColdStart(
  name: keyof typeof coldStarts,
  { binaries, effort }: { binaries: Binaries; effort: Effort },
): Promise<Row> {
  const rounds: Record<Side, Measurement[]> = { ours: [], etcd: [] };
  for (let round = 0; round < effort.starts; round++) {
    for (const side of inTurn(sides, round)) {
      const binary = binaries[side];
      if (binary !== undefined) rounds[side].push(await coldStarts[name](binary));
    }
  }
  return rowOf(name, rounds);
}

async function bootstrap(binary: string, count: number): Promise<Measurement> {
  const cluster = await ProcessCluster.plan(count, { binary });
  try {
    const begunMs = performance.now();
    await spawnAll(cluster);
    await Promise.all(cluster.processes.map(waitUntilHealthy));
    return measurementOf(cluster, performance.now() - begunMs);
  } finally {
    await cluster.stop();
  }
}

async function recover(binary: string): Promise<Measurement> {
  const cluster = await ProcessCluster.start(3, { binary });
  try {
    for (let i = 0; i < keysBefore; i++) await writeUntilAnswered(cluster.processes, `before/${i}`);
    await sleep(settleMs);
    await cluster.kill();

    const begunMs = performance.now();
    await spawnAll(cluster);
    await writeUntilAnswered(cluster.processes, "after");
    return measurementOf(cluster, performance.now() - begunMs);
  } finally {
    await cluster.stop();
  }
}

/**
 * Starts every member's process. Unlike `runAll`, it does not poll `/health`, which would take CPU time from the
 * members.
 */
async function spawnAll(cluster: ProcessCluster): Promise<void> {
  await Promise.all(cluster.members.map((member) => cluster.spawn(member)));
}

function measurementOf(cluster: ProcessCluster, tookMs: number): Measurement {
  const cpuUsPerOp = cpuUsOf(cluster);
  const rssMb = residentMb(targetOf(cluster));
  return { figures: { throughput: 1_000 / tookMs, p50Ms: tookMs, cpuUsPerOp, rssMb }, generatorBusy: 0 };
}

async function waitUntilHealthy(member: ServerProcess): Promise<void> {
  const giveUp = AbortSignal.timeout(giveUpMs);
  while (member.alive && !giveUp.aborted && !(await isListening(member.endpoint))) await sleep(lookMs);
  await member.waitUntilHealthy(giveUpMs);
}

/** Returns whether the endpoint accepts connections, which is cheaper to test than a failing request. */
function isListening(endpoint: string): Promise<boolean> {
  const [host, port] = endpoint.split(":");
  return new Promise((resolve) => {
    const socket = connect(Number(port), host, () => {
      socket.destroy();
      resolve(true);
    });
    socket.on("error", () => resolve(false));
  });
}

/** Sends puts to every member until one succeeds. */
async function writeUntilAnswered(members: readonly ServerProcess[], key: string): Promise<void> {
  const giveUp = AbortSignal.timeout(giveUpMs);
  let isWritten = false;
  const ask = async ({ endpoint }: ServerProcess): Promise<void> => {
    while (!isWritten && !giveUp.aborted) {
      if ((await isListening(endpoint)) && (await put(endpoint, key))) isWritten = true;
      else await sleep(lookMs);
    }
  };
  await Promise.race(members.map(ask));
  if (!isWritten) throw new Error("no member took a write");
}

/**
 * Puts a key over a new connection, so that no client's reconnect backoff is measured. Returns false on failure or
 * timeout.
 */
async function put(endpoint: string, key: string): Promise<boolean> {
  const body = JSON.stringify({ key: btoa(key), value: btoa("x".repeat(256)) });
  const call = request(`http://${endpoint}/v3/kv/put`, { method: "POST", agent: false, timeout: attemptMs });
  call.on("timeout", () => call.destroy());
  call.end(body);
  try {
    const [response] = await once(call, "response");
    response.resume();
    return response.statusCode === 200;
  } catch {
    return false;
  }
}
