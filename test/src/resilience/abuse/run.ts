/**
 * The abuse suite, which sends invalid and hostile input. First, every probe runs once, and its error is compared with
 * the real etcd's. Then a storm of attacks and random calls runs for some seconds, during which a normal client must be
 * served, and after which memory and descriptors must return to their earlier levels.
 *
 * Leaks are judged by the heap in use after a forced garbage collection, because RSS also includes garbage and memory
 * that malloc retains. RSS is checked too, with a wide margin, and is the only measure of memory for another binary
 * (`--exec`).
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import {
  bin,
  defineSuite,
  EtcdClient,
  expectNoComplaints,
  type ProcessFigures,
  processFigures,
  procFileSystem,
  SeededRandom,
  ServerProcess,
} from "../../harness/index.ts";
import { attacks } from "./attacks.ts";
import { type Probe, probes } from "./probes.ts";
import { type RawOutcome, rawCall, rawHttp } from "./raw-call.ts";
import { talk } from "./raw-socket.ts";
import { wildCall } from "./wild-messages.ts";

interface Storm {
  readonly server: ServerProcess;
  readonly random: SeededRandom;
  readonly seconds: number;
}

interface Comparison {
  /** The real etcd, whose responses are the expected ones. */
  readonly reference: ServerProcess;
  /** Whether the server under test is itself Go etcd. */
  readonly isEtcd: boolean;
}

const attackersAtOnce = 8;
const honestTimeoutMs = 5_000;
const growthBytesMost = 200 * 2 ** 20;
/**
 * Maximum growth of the heap in use. A ten-minute run makes about 24,000 attacks, so a leak of one kilobyte per attack
 * exceeds it.
 */
const usedGrowthBytesMost = 16 * 2 ** 20;
const collectionMs = 10_000;
/** A module that Node preloads. On a signal, it collects garbage and reports the remaining heap. */
const collector = `import v8 from "node:v8"; import vm from "node:vm";
v8.setFlagsFromString("--expose-gc"); const collect = vm.runInNewContext("gc");
process.on("SIGUSR2", () => { collect(); collect(); const { heapUsed, external } = process.memoryUsage();
console.error("abuse: in use " + (heapUsed + external)); });`;
const collectorEnv = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(collector)}` };
/**
 * Flags for frequent snapshots. The Raft log stays in memory until a snapshot, and the default 100,000 entries would
 * look like a leak.
 */
const shortLog = ["--snapshot-count", "1000"];
const descriptorsLeftMost = 10;
const outputShown = 2_000;
const memoryShownMs = 60_000;
const settleMs = 15_000;

async function ask(server: ServerProcess, { call, http }: Probe): Promise<RawOutcome> {
  if (call !== undefined) return rawCall(server.ports[0], call);
  return rawHttp(server.ports[0], http ?? "");
}

function lastWords(server: ServerProcess): string {
  return server.output.slice(-outputShown);
}

/** Returns the part of an outcome that must be the same on both servers. */
function viewOf({ codeOnly, refusalOnly }: Probe, { status, code, text }: RawOutcome): string {
  if (refusalOnly) return status === "200" && code === "0" ? "accepted" : "refused";
  return JSON.stringify(codeOnly ? [status, code] : [status, code, text]);
}

/** Sends every probe to the server and to the reference etcd, and returns a complaint for each difference. */
async function runProbes(server: ServerProcess, options: Comparison): Promise<string[]> {
  const { reference } = options;
  const complaints: string[] = [];
  for (const probe of probes) {
    if (options.isEtcd && probe.crashesEtcd) continue;
    const ours = await ask(server, probe);
    if (!server.alive) return [...complaints, `${probe.name}: the server died: ${lastWords(server)}`];
    if (probe.crashesEtcd) continue;
    const wanted = await ask(reference, probe);
    const view = (outcome: RawOutcome): string => viewOf(probe, outcome);
    if (view(ours) !== view(wanted))
      complaints.push(`${probe.name}: etcd answers ${view(wanted)}, this server ${view(ours)}`);
  }
  return complaints;
}

/** Runs random attacks for `seconds`, while a normal client puts and gets keys. Returns the complaints. */
async function runStorm({ server, random, seconds }: Storm): Promise<string[]> {
  const port = server.ports[0];
  const deadline = performance.now() + seconds * 1_000;
  const goesOn = (): boolean => server.alive && performance.now() < deadline;
  const counts = new Map<string, number>();
  let last = "";
  const attack = async (fork: SeededRandom): Promise<void> => {
    while (goesOn()) {
      const chosen = fork.below(3) === 0 ? undefined : fork.pick(attacks);
      last = chosen?.name ?? "a wild call";
      counts.set(last, (counts.get(last) ?? 0) + 1);
      if (chosen === undefined) await rawCall(port, wildCall(fork));
      else await talk(port, chosen.make(fork));
    }
  };
  const attackers = Array.from({ length: attackersAtOnce }, () => attack(new SeededRandom(random.below(2 ** 31))));
  const complaints = await serveHonestly(server, goesOn);
  await Promise.all(attackers);
  const total = [...counts.values()].reduce((sum, count) => sum + count, 0);
  console.log(`abuse: ${total} attacks of ${counts.size} kinds`);
  if (!server.alive) complaints.push(`the server died, the last attack begun was ${last}: ${lastWords(server)}`);
  return complaints;
}

async function serveHonestly(server: ServerProcess, goesOn: () => boolean): Promise<string[]> {
  const client = new EtcdClient(server.endpoint);
  const key = Buffer.from("~honest");
  let slowestMs = 0;
  let shownAtMs = performance.now();
  try {
    for (let count = 0; goesOn(); count++) {
      const begun = performance.now();
      const value = Buffer.from(String(count));
      await unlessStopped(() => client.call("KV.Put", { key, value }, honestTimeoutMs));
      await unlessStopped(() => client.call("KV.Range", { key }, honestTimeoutMs));
      slowestMs = Math.max(slowestMs, performance.now() - begun);
      if (performance.now() - shownAtMs > memoryShownMs) {
        shownAtMs = performance.now();
        console.log(`abuse: memory is ${Math.round(processFigures(server.pid).rssBytes / 2 ** 20)} MiB`);
      }
      await sleep(10);
    }
    console.log(`abuse: an honest put and get took at most ${Math.round(slowestMs)} ms meanwhile`);
    return [];
  } catch (error) {
    return server.alive ? [`an honest client was not served: ${String(error)}`] : [];
  } finally {
    client.close();
  }
}

/**
 * Runs `call`, and runs it again if it fails later than twice its timeout. Such a late failure means that the machine
 * was suspended or overloaded.
 */
async function unlessStopped<T>(call: () => Promise<T>): Promise<T> {
  const begun = performance.now();
  try {
    return await call();
  } catch (error) {
    if (performance.now() - begun < 2 * honestTimeoutMs) throw error;
    return unlessStopped(call);
  }
}

/**
 * Forces a garbage collection in the server, and returns its memory in use in bytes, or undefined if it reports none.
 */
async function usedBytes(server: ServerProcess): Promise<number | undefined> {
  const told = (): RegExpMatchArray[] => [...server.output.matchAll(/abuse: in use (\d+)/g)];
  const before = told().length;
  process.kill(server.pid, "SIGUSR2");
  for (const deadline = performance.now() + collectionMs; performance.now() < deadline; await sleep(50)) {
    const now = told();
    if (now.length > before) return Number(now.at(-1)![1]);
  }
  return undefined;
}

/** Returns a complaint if the server's memory in use has grown by more than `usedGrowthBytesMost` since `before`. */
async function checkUsed(server: ServerProcess, before: number): Promise<string[]> {
  const after = await usedBytes(server);
  if (after === undefined) return ["the server does not tell what memory it uses any more"];
  const grown = Math.round((after - before) / 2 ** 20);
  console.log(`abuse: memory in use grew by ${grown} MiB to ${Math.round(after / 2 ** 20)} MiB`);
  return after - before <= usedGrowthBytesMost ? [] : [`after the storm: ${grown} MiB more memory in use`];
}

/**
 * Waits until the server's number of open file descriptors and its RSS are back within the allowed margins above
 * `before`. Returns a complaint on timeout.
 */
async function checkLeaks(server: ServerProcess, before: ProcessFigures): Promise<string[]> {
  const deadline = performance.now() + settleMs;
  for (;;) {
    const after = processFigures(server.pid);
    const left = after.descriptors - before.descriptors;
    const grown = after.rssBytes - before.rssBytes;
    if (left <= descriptorsLeftMost && grown <= growthBytesMost) {
      console.log(`abuse: memory grew by ${Math.round(grown / 2 ** 20)} MiB, descriptors by ${left}`);
      return [];
    }
    if (performance.now() > deadline) {
      return [`after the storm: ${left} more descriptors, ${Math.round(grown / 2 ** 20)} MiB more memory`];
    }
    await sleep(250);
  }
}

/**
 * Runs the attacks of `runStorm` and checks the server for leaks. Set `hasCollector` only if the server preloads the
 * `collector` module, because SIGUSR2 would otherwise kill it.
 */
async function checkStorm(storm: Storm, { hasCollector }: { hasCollector: boolean }): Promise<void> {
  const { server, seconds } = storm;

  // Run the attacks briefly as a warm-up, so that caches and pools reach their full size before resource use is
  // compared.
  expectNoComplaints(await runStorm({ ...storm, seconds: Math.min(3, seconds) }));
  const before = processFigures(server.pid);
  const usedBefore = hasCollector ? await usedBytes(server) : undefined;
  assert.ok(!hasCollector || usedBefore !== undefined, "the server does not report its memory use");

  const complaints = await runStorm(storm);
  if (server.alive) complaints.push(...(await checkLeaks(server, before)));
  if (server.alive && usedBefore !== undefined) complaints.push(...(await checkUsed(server, usedBefore)));
  expectNoComplaints(complaints);
  assert.ok(server.alive, `the server exited after the storm: ${lastWords(server)}`);
}

/** Runs the abuse suite, and returns the exit code. */
export const main = defineSuite({
  name: "abuse",
  options: { seconds: 20, seed: Date.now() % 1_000_000_000, exec: bin("etcd") },
  checks: ({ options: { seconds, seed, exec: binary }, fixture }) => {
    assert.ok(seconds > 0, "--seconds must be at least 1");

    const hasCollector = binary === bin("etcd");
    const server = fixture(() =>
      ServerProcess.start({ binary, flags: shortLog, env: hasCollector ? collectorEnv : {} }),
    );
    return [
      {
        name: "probes",
        lane: "server",
        needs: ["etcd"],
        run: async () => {
          const [ours, reference] = await Promise.all([server(), ServerProcess.start({ binary: "etcd" })]);
          expectNoComplaints(await runProbes(ours, { reference, isEtcd: binary === "etcd" }));
          return `${probes.length} probes`;
        },
      },
      {
        name: `storm with seed ${seed}`,
        lane: "server",
        needs: [procFileSystem],
        timeoutMs: (seconds + 300) * 1_000,
        run: async () =>
          checkStorm({ server: await server(), random: new SeededRandom(seed), seconds }, { hasCollector }),
      },
    ];
  },
});
