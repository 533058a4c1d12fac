/**
 * How long people wait for processes that just began: one empty member or three until all answer `/health`, and three that were killed
 * until they take a write again. `cpuUsPerOp` is the processor time that the members used until then, `rssMb` their memory at that time.
 */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { request } from "node:http";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts, processFigures, ServerProcess } from "@etcd-ts/test";
import { type Measurement, residentMb } from "./measurement.ts";
import { type Row, rowOf } from "./report.ts";
import { type Binaries, type Effort, type Side, sides } from "./servers.ts";

const attemptMs = 250;
/** Between two looks at a member that starts: whoever looks takes the processors that it needs. */
const lookMs = 10;
const giveUpMs = 60_000;
/** Between the writes that a restart finds and the kill. */
const settleMs = 1_000;
const keysBefore = 100;

/** Measures of starting, by the names of their rows. */
export const coldStarts = {
  "start-1": (binary: string) => found(binary, 1),
  "start-3": (binary: string) => found(binary, 3),
  "restart-3": recover,
} as const;

/** Starts both sides in turn, as often as leaders are killed. */
export async function measureColdStart(
  name: keyof typeof coldStarts,
  { binaries, effort }: { binaries: Binaries; effort: Effort },
): Promise<Row> {
  const rounds: Record<Side, Measurement[]> = { ours: [], etcd: [] };
  for (let round = 0; round < effort.failovers; round++) {
    for (const side of sides) {
      const binary = binaries[side];
      if (binary !== undefined) rounds[side].push(await coldStarts[name](binary));
    }
  }
  return rowOf(name, rounds);
}

/** A member's place: ports, directory and flags that outlive its process. */
interface Seat {
  readonly ports: readonly [number, number];
  readonly dataDir: string;
  readonly flags: readonly string[];
}

async function seatsFor(count: number): Promise<Seat[]> {
  const ports = await freePorts(2 * count);
  const initial = Array.from({ length: count }, (_, i) => `m${i + 1}=http://127.0.0.1:${ports[2 * i + 1]}`).join();
  return Array.from({ length: count }, (_, i) => ({
    ports: [ports[2 * i]!, ports[2 * i + 1]!],
    dataDir: mkdtempSync(join(tmpdir(), "etcd-bench-")),
    flags: ["--name", `m${i + 1}`, "--initial-cluster", initial],
  }));
}

const spawnAll = (binary: string, seats: readonly Seat[]): Promise<ServerProcess[]> =>
  Promise.all(seats.map((seat) => ServerProcess.spawn({ binary, ...seat })));
const killAll = (members: readonly ServerProcess[]) => Promise.all(members.map((member) => member.kill("SIGKILL")));

/** Runs `act` with fresh places for members, and removes what they wrote. */
async function withSeats<T>(count: number, act: (seats: readonly Seat[]) => Promise<T>): Promise<T> {
  const seats = await seatsFor(count);
  try {
    return await act(seats);
  } finally {
    for (const { dataDir } of seats) rmSync(dataDir, { recursive: true, force: true });
  }
}

function found(binary: string, count: number): Promise<Measurement> {
  return withSeats(count, async (seats) => {
    const begunMs = performance.now();
    const members = await spawnAll(binary, seats);
    try {
      await Promise.all(members.map(waitUntilHealthy));
      return measurementOf(members, performance.now() - begunMs);
    } finally {
      await killAll(members);
    }
  });
}

function recover(binary: string): Promise<Measurement> {
  return withSeats(3, async (seats) => {
    const first = await spawnAll(binary, seats);
    try {
      await Promise.all(first.map(waitUntilHealthy));
      for (let i = 0; i < keysBefore; i++) await writeUntilAnswered(first, `before/${i}`);
      await sleep(settleMs);
    } finally {
      await killAll(first);
    }
    const begunMs = performance.now();
    const second = await spawnAll(binary, seats);
    try {
      await writeUntilAnswered(second, "after");
      return measurementOf(second, performance.now() - begunMs);
    } finally {
      await killAll(second);
    }
  });
}

function measurementOf(members: readonly ServerProcess[], tookMs: number): Measurement {
  const pids = members.map(({ pid }) => pid);
  const cpuUsPerOp = pids.reduce((sum, pid) => sum + processFigures(pid).cpuUs, 0);
  const rssMb = residentMb({ endpoints: [], pids });
  return { figures: { throughput: 1_000 / tookMs, p50Ms: tookMs, cpuUsPerOp, rssMb }, generatorBusy: 0 };
}

async function waitUntilHealthy(member: ServerProcess): Promise<void> {
  const giveUp = AbortSignal.timeout(giveUpMs);
  while (member.alive && !giveUp.aborted && !(await isListening(member.endpoint))) await sleep(lookMs);
  await member.waitUntilHealthy(giveUpMs);
}

/** Whether anybody takes connections there, which costs less to find out than a request that fails. */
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

/** Asks every member to put a key, again and again, until one of them has; resolves then. */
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

/** Puts a key over a new connection, so that no client's patience is measured; false when that failed or took too long. */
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
