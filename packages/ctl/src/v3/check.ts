/** `etcdctl check`: runs a write load against a cluster, and reports its performance or memory usage. */
import { type RawClient, services } from "@etcd-ts/client";
import { type Command, type Flag, switchFlag, textFlag } from "../cli/index.ts";
import { commandError, ExitError, exitCodes } from "../ports/index.ts";
import { bytesOf, goQuote, prefixEnd } from "../text/index.ts";
import { errorText } from "./error-text.ts";
import { helpTitles } from "./help-titles.ts";
import { pageUrl } from "./page-url.ts";
import { ProgressLine } from "./progress-line.ts";
import type { Session } from "./session.ts";

const perfSeconds = 60;
const careMs = 30_000;
type LoadName = "s" | "m" | "l" | "xl";
type Loads = Readonly<Record<LoadName, readonly [number, number]>>;
/** Workloads by name: writes per second and clients for `perf`, keys and clients for `datascale`. */
const perfLoads: Loads = { s: [150, 50], m: [1_000, 200], l: [8_000, 500], xl: [15_000, 1_000] };
const dataLoads: Loads = { s: [10_000, 50], m: [100_000, 200], l: [1_000_000, 500], xl: [3_000_000, 1_000] };
const loadNames = new Map<string, LoadName>([
  ["s", "s"],
  ["small", "s"],
  ["m", "m"],
  ["medium", "m"],
  ["l", "l"],
  ["large", "l"],
  ["xl", "xl"],
  ["xLarge", "xl"],
]);
const loadWords = "Accepted workloads: s(small), m(medium), l(large), xl(xLarge)";

function loadFlags(kind: string, prefix: string): Flag[] {
  const choices = ["small", "medium", "large", "xLarge"];
  return [
    textFlag("load", `The ${kind} check's workload model. ${loadWords}`, { preset: "s", choices }),
    textFlag("prefix", `The prefix for writing the ${kind} check's keys.`, { preset: prefix }),
    switchFlag("auto-compact", "Compact storage with last revision after test is finished."),
    switchFlag("auto-defrag", "Defragment storage after test is finished."),
  ];
}

interface Load {
  readonly client: RawClient;
  readonly prefix: string;
  readonly keyBytes: number;
  readonly valueBytes: number;
}

/** Returns the client and settings for a load test. Throws if keys with the prefix already exist. */
async function prepare(
  session: Session,
  sizes: { keyBytes: number; valueBytes: number },
  quote: string,
): Promise<Load> {
  const prefix = session.flags.text("prefix");
  const key = bytesOf(prefix);
  const { kvs } = await session.call(
    services.KV.Range,
    { key, rangeEnd: prefixEnd(key), limit: 1 },
    { timeoutMs: undefined },
  );

  if (kvs.length > 0) {
    const advice = `Delete with ${quote}etcdctl del --prefix ${prefix}${quote} first`;
    throw new ExitError(exitCodes.invalidInput, `prefix ${goQuote(prefix)} has keys. ${advice}`);
  }

  return { client: await session.client(), prefix, ...sizes };
}

/** Puts one random key below the prefix, and records the latency or the error in `statistics`. */
async function writeOne({ shell }: Session, load: Load, statistics: LoadStatistics): Promise<void> {
  const prefix = bytesOf(load.prefix);
  const key = new Uint8Array(prefix.length + load.keyBytes);
  key.set(prefix);
  for (let at = prefix.length; at < prefix.length + 8; at++) key[at] = Math.floor(shell.random() * 256);

  const begin = shell.elapsedMs();
  try {
    await load.client.call(services.KV.Put, { key, value: new Uint8Array(load.valueBytes) });
    statistics.add(shell.elapsedMs() - begin);
  } catch (error) {
    statistics.addError(errorText(error));
  }
}

/** Deletes the check's keys, then compacts and defragments if the flags request it. */
async function cleanUp(session: Session, prefix: string): Promise<void> {
  const { shell, flags } = session;
  const key = bytesOf(prefix);

  const options = { timeoutMs: careMs };
  const { header } = await session.call(services.KV.DeleteRange, { key, rangeEnd: prefixEnd(key) }, options);
  if (flags.isOn("auto-compact")) {
    const revision = header?.revision ?? 0;
    shell.out(`Compacting with revision ${revision}\n`);
    await session.call(services.KV.Compact, { revision, physical: true }, options);
    shell.out(`Compacted with revision ${revision}\n`);
  }

  if (!flags.isOn("auto-defrag")) return;
  for (const endpoint of (await session.cluster()).endpoints) {
    shell.out(`Defragmenting ${goQuote(endpoint)}\n`);
    await session.call(services.Maintenance.Defragment, {}, { ...options, endpoint });
    shell.out(`Defragmented ${goQuote(endpoint)}\n`);
  }
}

function loadOf<T>(session: Session, loads: Readonly<Record<LoadName, T>>): T {
  const name = session.flags.text("load");
  const load = loadNames.get(name);
  if (load === undefined) throw new ExitError(exitCodes.badFeature, `unknown load option ${name}`);
  return loads[load];
}

const perfCommand: Command<Session> = {
  use: "perf [options]",
  short: "Check the performance of the etcd cluster",
  flags: loadFlags("performance", "/etcdctl-check-perf/"),
  async run(session) {
    const { shell } = session;
    const [rate, clients] = loadOf(session, perfLoads);
    const load = await prepare(session, { keyBytes: 256, valueBytes: 1_024 }, "'");
    const interrupt = new AbortController();
    const leave = shell.onInterrupt(() => interrupt.abort());
    const statistics = new LoadStatistics();
    const line = new ProgressLine(shell, { title: "writing, seconds:" });

    const begin = shell.elapsedMs();
    const endMs = begin + perfSeconds * 1000;
    let begun = 0;
    const write = async (): Promise<void> => {
      while (!interrupt.signal.aborted) {
        const dueMs = begin + (begun++ / rate) * 1000;
        if (dueMs >= endMs) return;
        await shell.sleep(Math.max(0, dueMs - shell.elapsedMs()));
        // Stop at the deadline, even if a slow cluster has left some of the scheduled writes unsent.
        if (shell.elapsedMs() >= endMs) return;
        await writeOne(session, load, statistics);
        line.update({ done: Math.floor((shell.elapsedMs() - begin) / 1000), total: perfSeconds });
      }
    };

    await Promise.all(Array.from({ length: clients }, write));
    const seconds = (shell.elapsedMs() - begin) / 1000;
    line.clear();
    leave();
    await cleanUp(session, load.prefix);
    if (interrupt.signal.aborted) throw commandError("interrupted");
    judge(session, statistics, { perSecond: statistics.count / seconds, wanted: rate });
  },
};

function judge({ shell }: Session, statistics: LoadStatistics, rate: { perSecond: number; wanted: number }): void {
  const { errors, slowestSeconds, deviationSeconds } = statistics;
  let isGood = errors.size === 0;
  const say = (isFine: boolean, [good, bad]: readonly [string, string]): void => {
    isGood &&= isFine;
    shell.out(`${isFine ? good : bad}\n`);
  };

  if (errors.size > 0) shell.out("FAIL: too many errors\n");
  for (const [reason, count] of errors) shell.out(`FAIL: ERROR(${reason}) -> ${count}\n`);
  const writes = `${Math.floor(rate.perSecond) + 1} writes/s`;
  say(rate.perSecond / rate.wanted > 0.9, [`PASS: Throughput is ${writes}`, `FAIL: Throughput too low: ${writes}`]);

  const slowest = `${slowestSeconds.toFixed(6)}s`;
  say(slowestSeconds <= 0.5, [`PASS: Slowest request took ${slowest}`, `Slowest request took too long: ${slowest}`]);
  const deviation = `${deviationSeconds.toFixed(6)}s`;
  say(deviationSeconds <= 0.1, [`PASS: Stddev is ${deviation}`, `Stddev too high: ${deviation}`]);
  shell.out(isGood ? "PASS\n" : "FAIL\n");
  if (!isGood) throw new ExitError(exitCodes.error);
}

/** Reads a member's resident memory (RSS) from its metrics. */
async function residentBytes(session: Session, when: string): Promise<number> {
  const { endpoints, ...tls } = await session.cluster();
  const endpoint = endpoints[0] ?? "";
  const url = await pageUrl(session, endpoint, "/metrics");
  const page = await session.shell.fetchPage({ url, tls }).catch((error: Error) => {
    session.shell.out(`fetch error: ${error.message}\n`);
  });
  const bytes = Number(/^process_resident_memory_bytes (\S+)/m.exec(page?.text ?? "")?.[1] ?? 0);
  if (bytes > 0) return bytes;

  session.shell.out(`FAIL: Could not read process_resident_memory_bytes ${when} the put operations.\n`);
  throw new ExitError(exitCodes.error);
}

const datascaleCommand: Command<Session> = {
  use: "datascale [options]",
  short: "Check the memory usage of holding data for different workloads on a given server endpoint.",
  long: "Writes a workload of keys and reports the memory that the first endpoint uses for them.",
  flags: loadFlags("datascale", "/etcdctl-check-datascale/"),
  async run(session) {
    const { shell } = session;
    const [keys, clients] = loadOf(session, dataLoads);
    const load = await prepare(session, { keyBytes: 512, valueBytes: 512 }, "");
    const before = await residentBytes(session, "before");
    const what = `${keys} key-value pairs, 1024 bytes per key-value, ${clients} concurrent clients`;
    shell.out(`Start data scale check for work load [${what}].\n`);

    const statistics = new LoadStatistics();
    const line = new ProgressLine(shell, { title: "writing keys" });
    let left = keys;
    const write = async (): Promise<void> => {
      while (left-- > 0) {
        await writeOne(session, load, statistics);
        line.update({ done: statistics.count, total: keys });
      }
    };

    await Promise.all(Array.from({ length: clients }, write));
    line.clear();
    const after = await residentBytes(session, "after");
    await cleanUp(session, load.prefix);

    if (statistics.errors.size > 0) {
      shell.out("FAIL: too many errors\n");
      for (const [reason, count] of statistics.errors) shell.out(`FAIL: ERROR(${reason}) -> ${count}\n`);
      throw new ExitError(exitCodes.error);
    }

    const megabytes = ((after - before) / 1024 ** 2).toFixed(2);
    shell.out(`PASS: Approximate system memory used : ${megabytes} MB.\n`);
  },
};

/** Defines the command `etcdctl check`. */
export const checkCommand: Command<Session> = {
  use: "check <subcommand>",
  short: "commands for checking properties of the etcd cluster. Use `etcdctl check --help` to see subcommands",
  long: "commands for checking properties of the etcd cluster",
  group: helpTitles.utility,
  commands: [perfCommand, datascaleCommand],
};

/** Collects the latencies and errors of a load test. */
class LoadStatistics {
  readonly #tookMs: number[] = [];
  readonly errors = new Map<string, number>();

  /** Records the latency of a successful request. */
  add(tookMs: number): void {
    this.#tookMs.push(tookMs);
  }

  /** Records a request that failed. */
  addError(reason: string): void {
    this.errors.set(reason, (this.errors.get(reason) ?? 0) + 1);
  }

  /** The number of requests that succeeded. */
  get count(): number {
    return this.#tookMs.length;
  }

  /** The highest latency, in seconds. */
  get slowestSeconds(): number {
    return this.#tookMs.reduce((most, ms) => Math.max(most, ms), 0) / 1000;
  }

  /** The standard deviation of the latencies, in seconds. */
  get deviationSeconds(): number {
    const mean = this.#tookMs.reduce((sum, ms) => sum + ms, 0) / (this.count || 1);
    const squares = this.#tookMs.reduce((sum, ms) => sum + (ms - mean) ** 2, 0);
    return Math.sqrt(squares / (this.count || 1)) / 1000;
  }
}
