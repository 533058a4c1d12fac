/**
 * One round: bootstraps a cluster, puts it under load, injects the selected faults in the `Cast`'s order, then checks
 * it.
 */
import { cpSync, existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createArtifactsFolder, describeBystander, eventually, SeededRandom } from "../../harness/index.ts";
import { checkHistory, requestOf, shortTtlSeconds, show } from "../../sim/index.ts";
import type { Arena } from "./arena.ts";
import type { Cast } from "./cast.ts";
import type { Episode } from "./episodes.ts";
import { Load } from "./load.ts";
import { describeOutage, type Measured, tooLong } from "./outages.ts";
import { logOf, Recorder } from "./recorder.ts";
import { SideLoad } from "./side-load.ts";
import { Stage } from "./stage.ts";
import { Watcher } from "./watcher.ts";

/**
 * Time to wait after the load until all short leases have expired: their TTL, plus a margin for an election and
 * staggered expiry.
 */
const expiryMs = shortTtlSeconds * 1_000 + 6_000;
const watcherCount = 3;
const quietMs = 400;
const complaintsShown = 20;
const complaintLengthMax = 600;

/** The result of a chaos round: the violations found, the measured outages, and the numbers of calls and revisions. */
export interface RoundResult {
  readonly complaints: readonly string[];
  readonly measured: readonly Measured[];
  readonly calls: number;
  readonly answered: number;
  readonly revisions: number;
}

/** Settings and dependencies of a round. */
export interface RoundParts {
  readonly arena: Arena;
  readonly seed: number;
  /** The faults to inject, as substrings of their names. An empty list selects all faults. */
  readonly only: readonly string[];
  readonly cast: Cast;
  readonly print: (line: string) => void;
}

/** Runs one round of faults under load, and checks the clients' history. */
export async function runRound({ arena, seed, only, cast, print }: RoundParts): Promise<RoundResult> {
  const recorder = new Recorder();
  const random = new SeededRandom(seed);
  arena.heal();
  const stage = new Stage({ arena, random, recorder, programOf: cast.programOf });
  const order = cast.order(random).filter((name) => only.length === 0 || only.some((one) => name.includes(one)));
  try {
    await stage.start();
    await underLoad(stage, { seed, cast, print }, async () => {
      for (const name of order) await play(stage, { name, episode: cast.episodes.get(name)!, print });
    });
  } catch (error) {
    stage.complain(error instanceof Error ? (error.stack ?? error.message) : String(error));
  }
  await stage.kill();
  try {
    return judge(stage, { cast, print });
  } finally {
    await stage.stop();
  }
}

/** Prints the numbers of calls and revisions of a round, and up to `complaintsShown` of the violations found. */
export function printResult({ calls, answered, revisions, complaints }: RoundResult, print: RoundParts["print"]): void {
  print(`${calls} calls, ${answered} answered, ${revisions} revisions`);
  for (const text of complaints.slice(0, complaintsShown)) print(`- ${text.slice(0, complaintLengthMax)}`);
}

function judge(stage: Stage, { cast, print }: Pick<RoundParts, "cast" | "print">): RoundResult {
  const { measured, recorder } = stage;
  const { history, answered, latest } = recorder;
  const outcome = { history, complaints: stage.complaints, lastCallMs: 0, events: 0, lives: 0 };
  // Outage limits are not checked if the cluster has Go etcd members, because etcd-ts cannot guarantee their failover
  // time.
  const complaints = [...checkHistory(outcome), ...(cast.hasEtcd ? [] : tooLong(measured))];
  if (complaints.length > 0)
    print(`the history, and what the members said and stored, are in ${saveEvidence(stage, complaints)}`);
  return { complaints, measured, calls: history.calls.length, answered, revisions: latest };
}

/**
 * Saves data for debugging a failed round, and returns its folder: every violation in full, one line per call or
 * observer's response, the tails of the members' logs, and their data directories.
 */
function saveEvidence({ recorder, cluster }: Stage, complaints: readonly string[]): string {
  const dir = createArtifactsFolder("evidence");
  const { calls, observer } = recorder.history;
  writeFileSync(join(dir, "complaints.txt"), complaints.map((text) => `${text}\n`).join(""));
  writeFileSync(join(dir, "history.jsonl"), [...calls, ...observer.told].map((each) => `${show(each)}\n`).join(""));
  for (const member of cluster.members) {
    writeFileSync(join(dir, `${member.name}.log`), member.process?.output ?? "");
    const dataDir = cluster.dataDirOf(member);
    if (existsSync(dataDir)) cpSync(dataDir, join(dir, member.name), { recursive: true });
  }
  return dir;
}

/**
 * Runs `act` while clients write, watch, and change users and v2 keys. Then stops the clients and checks that the
 * members agree.
 */
async function underLoad(
  stage: Stage,
  { seed, cast, print }: Pick<RoundParts, "seed" | "cast" | "print">,
  act: () => Promise<void>,
): Promise<void> {
  const { recorder, random, cluster } = stage;
  const pick = () => stage.pick();
  const logs = [recorder.history.observer, ...watchLogs(recorder)];
  const watchers = logs.map((log) => new Watcher({ recorder, log, pick }));
  const side = new SideLoad({ random, pick, hasV2: cast.hasV2 });
  // The load starts after the `Bystander` client, so that the load cannot compact the start revision of that client's
  // first watch.
  const run = (): Promise<void> => {
    const load = new Load({ recorder, random, seed, pick, hasEtcd: cast.hasEtcd });
    return act().finally(() => load.stop());
  };
  try {
    await observed(stage, { cast, print }, run).finally(() => side.stop());
    await examine(stage);
    for (const text of await side.examine(stage.seatsOf(cluster.members))) stage.complain(text);
  } finally {
    for (const watcher of watchers) watcher.close();
  }
}

/**
 * Runs `act` while the `Bystander` client is running. Problems that this client reports count as violations, unless the
 * cluster has Go etcd members, which are known to lose leases.
 */
async function observed(
  stage: Stage,
  { cast, print }: Pick<RoundParts, "cast" | "print">,
  act: () => Promise<void>,
): Promise<void> {
  if (cast.bystander === undefined) return act();
  const report = await stage.withBystander(cast.bystander === "faults", act);
  print(describeBystander(report));
  for (const text of report.excused) print(`  excused: ${text}`);
  for (const text of report.problems) {
    if (cast.hasEtcd) print(`  not judged: ${text}`);
    else stage.complain(`bystander: ${text}`);
  }
}

function watchLogs(recorder: Recorder) {
  const logs = Array.from({ length: watcherCount }, (_, index) => ({ ...logOf(-3 - index), prevKv: index === 1 }));
  recorder.history.watches.push(...logs);
  return logs;
}

async function play(
  stage: Stage,
  { name, episode, print }: { name: string; episode: Episode; print: RoundParts["print"] },
): Promise<void> {
  await stage.settle();
  const begunMs = performance.now();
  const already = stage.measured.length;
  await episode(stage);
  const outages = stage.measured.slice(already).map(describeOutage);
  print(`${name}: writes away for ${outages.join(", ")}; took ${((performance.now() - begunMs) / 1000).toFixed(1)} s`);
}

/** After all faults have healed, reads each member's keys, hash and leases, and checks that the members agree. */
async function examine(stage: Stage): Promise<void> {
  const { recorder, cluster } = stage;
  await stage.settle();
  await sleep(expiryMs);
  for (const spec of [
    {
      kind: "range",
      key: "\0",
      end: "\0",
      serializable: false,
      limit: 0,
      countOnly: false,
      keysOnly: false,
      sortOrder: 0,
      sortTarget: 0,
    },
    { kind: "hashKv", back: 0 },
    { kind: "leases" },
  ] as const) {
    // Request HashKV only from etcd-ts members, because etcd before 3.6 does not report which revision it hashed. The
    // members' hashes are compared with each other below.
    const asked = cluster.members.filter((member) => spec.kind !== "hashKv" || stage.isOurs(member));
    for (const seat of stage.seatsOf(asked)) {
      const call = await recorder.send(requestOf(spec, recorder), { seat, step: -1, timeoutMs: 10_000 });
      if (call.error !== undefined) stage.complain(`${spec.kind} at the end on ${seat.name}: ${call.error}`);
    }
  }
  await (cluster.members.every((member) => stage.isOurs(member)) ? cluster.agree() : cluster.agreeOnKeys());
  await eventually("the observer is told everything", async () => recorder.observed >= recorder.latest || undefined);
  await sleep(quietMs);
}
