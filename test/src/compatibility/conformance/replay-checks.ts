/**
 * Divides the recordings into checks of a suite. Each check has its own servers, so that the checks can run
 * concurrently.
 */
import type { Check, CheckContext } from "../../harness/index.ts";
import { replayGrpc } from "./grpc/play.ts";
import { type GrpcScenario, readGrpcScenarios } from "./grpc/scenario.ts";
import { replayHttp } from "./http/play.ts";
import { type HttpRecording, readHttpRecordings } from "./http/recording.ts";
import type { Dialect } from "./http/scenario.ts";
import { grpcFolder, httpFolder, readAmendedScenarios, skippedTags } from "./recordings.ts";
import { type Started, scenarioFlags, startGrpcServer, startHttpServer } from "./servers.ts";
import { describeResult, type StepResult } from "./step-result.ts";

/** The scenarios to replay, the server, and how to compare. */
export interface ReplayOptions {
  /** Path of another server binary to test, which must match the recordings without amendments. Default: etcd-ts. */
  readonly binary?: string | undefined;
  /** Returns additional server flags. It is called once per server. */
  readonly flags?: () => Promise<readonly string[]>;
  /** Selects scenarios by name. Default: all. */
  readonly includes?: (name: string) => boolean;
  readonly skipTags?: readonly string[];
  readonly isStrict?: boolean;
  /**
   * Returns whether a step's difference from its recording is acceptable. Accepted steps are counted in the output, but
   * do not fail.
   */
  readonly isExpectedDifference?: (result: StepResult) => boolean;
}

type Replay<Item> = (items: readonly Item[]) => AsyncIterable<StepResult[]>;

const checkTimeoutMs = 20 * 60_000;

/** Returns the checks that replay the v3 recordings. Throws if the folder has none. */
export function grpcChecks(options: ReplayOptions): Check[] {
  const { binary, skipTags = skippedTags } = options;
  const recorded = binary === undefined ? readAmendedScenarios(grpcFolder()) : readGrpcScenarios(grpcFolder());
  if (recorded.length === 0) throw new Error(`no recordings in ${grpcFolder()}; check ETCD_TS_CONFORMANCE`);

  const scenarios = recorded.filter(({ tags = [] }) => !tags.some((tag) => skipTags.includes(tag)));
  return checksOf(scenarios, {
    prefix: "grpc",
    nameOf: ({ name }) => name,
    replay: (selected) => replayGrpcGroup(selected, options),
    options,
  });
}

/** Returns the checks that replay the HTTP recordings of some dialects. Throws if not one of them has a recording. */
export function httpChecks(dialects: readonly Dialect[], options: ReplayOptions): Check[] {
  const sets = dialects.map((dialect) => ({ dialect, recordings: readHttpRecordings(httpFolder(), dialect) }));
  if (sets.every(({ recordings }) => recordings.length === 0)) {
    throw new Error(`no recordings in ${httpFolder()}; check ETCD_TS_CONFORMANCE_HTTP`);
  }

  return sets.flatMap(({ dialect, recordings }) =>
    checksOf(recordings, {
      prefix: `http ${dialect}`,
      nameOf: ({ scenario }) => scenario.name,
      replay: (selected) => replayHttpGroup(withPredecessors(selected, recordings), { ...options, dialect }),
      options,
    }),
  );
}

function withPredecessors(selected: readonly HttpRecording[], all: readonly HttpRecording[]): HttpRecording[] {
  const names = new Set(selected.flatMap(({ scenario }) => [scenario.name, scenario.follows]));
  return all.filter(({ scenario }) => names.has(scenario.name));
}

/**
 * Returns one check for the scripted scenarios and one for the generated ones. A check without scenarios is omitted.
 */
function checksOf<Item>(
  items: readonly Item[],
  {
    prefix,
    nameOf,
    replay,
    options,
  }: { prefix: string; nameOf: (item: Item) => string; replay: Replay<Item>; options: ReplayOptions },
): Check[] {
  const included = items.filter((item) => options.includes?.(nameOf(item)) ?? true);
  const groupOf = (item: Item) => (nameOf(item).startsWith("random") ? "generated" : "scripted");

  return Array.from(new Set(included.map(groupOf)), (groupName) => {
    const group = included.filter((item) => groupOf(item) === groupName);
    const run = ({ parts, print }: CheckContext) => {
      const selected = group.filter((item) => parts.length === 0 || parts.includes(nameOf(item)));
      return report(replay(selected), { ...options, print });
    };
    return { name: `${prefix} ${groupName}`, parts: group.map(nameOf), timeoutMs: checkTimeoutMs, run };
  });
}

async function* replayGrpcGroup(
  scenarios: readonly GrpcScenario[],
  { binary, flags, isStrict = false }: ReplayOptions,
): AsyncIterable<StepResult[]> {
  await using server = await startGrpcServer(scenarios, { binary, flags: await flags?.() });

  for (const scenario of scenarios) {
    yield await replayGrpc(scenario, { endpoint: server.endpoint, isStrict });
    requireAlive(server, scenario.name);
  }
}

async function* replayHttpGroup(
  recordings: readonly HttpRecording[],
  { dialect, binary, flags, isStrict = false }: ReplayOptions & { dialect: Dialect },
): AsyncIterable<StepResult[]> {
  const start = async (more: readonly string[]) =>
    startHttpServer(dialect, { binary, flags: [...((await flags?.()) ?? []), ...more] });

  // Start a new server for each isolated scenario, because it may make its server exit, for example by removing the
  // only member.
  for (const recording of recordings.filter(({ scenario }) => scenario.isolated)) {
    await using target = await start(scenarioFlags(recording.scenario, dialect));
    yield await replayHttp(recording, { target, isStrict });
  }

  await using target = await start([]);
  for (const recording of recordings.filter(({ scenario }) => !scenario.isolated)) {
    yield await replayHttp(recording, { target, isStrict });
    requireAlive(target, recording.scenario.name);
  }
}

function requireAlive({ program }: Started, scenario: string): void {
  if (!program.alive) throw new Error(`the server exited during ${scenario}: ${program.output.slice(-16_384)}`);
}

/**
 * Prints each step that differs, and returns the counts. Throws if a difference is unexpected, or nothing was compared.
 */
async function report(
  scenarios: AsyncIterable<StepResult[]>,
  { print, isExpectedDifference }: ReplayOptions & Pick<CheckContext, "print">,
): Promise<string> {
  const counts = { scenarios: 0, steps: 0, expected: 0, failed: 0 };

  for await (const results of scenarios) {
    counts.scenarios++;
    counts.steps += results.length;

    for (const result of results.filter(({ differences }) => differences.length > 0)) {
      const isExpected = isExpectedDifference?.(result) ?? false;
      counts[isExpected ? "expected" : "failed"]++;
      print(`${isExpected ? "differs as expected:" : "FAIL"} ${describeResult(result)}`);
    }
  }

  const total = `${counts.steps} steps in ${counts.scenarios} ${counts.scenarios === 1 ? "scenario" : "scenarios"}`;
  if (counts.steps === 0) throw new Error("the scenarios have no recorded response");
  if (counts.failed > 0) throw new Error(`${counts.failed} of ${total} differ from their recordings`);
  return counts.expected === 0 ? total : `${total}, of which ${counts.expected} differ as expected`;
}
