/** Runs each routine event on the judged build and on the references, and compares what the applications saw. */
import assert from "node:assert/strict";
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { type CheckContext, defineSuite, expectNoComplaints, type Tool } from "../../../harness/index.ts";
import { type Builds, buildAll, buildOptions, type Server } from "./builds.ts";
import { CostMeter, type Costs, describeCosts, findExcesses } from "./costs.ts";
import { Day } from "./day.ts";
import { type EventName, events, type RoutineEvent } from "./events.ts";
import { Observer } from "./observer.ts";
import { trials } from "./trials.ts";
import { type Difference, findDifferences, hasSurvived, type Outcome } from "./verdict.ts";

interface Comparison extends CheckContext {
  readonly name: EventName;
  readonly event: RoutineEvent;
  readonly builds: Builds;
  readonly options: typeof routineOptions;
  readonly isSample: boolean;
}

interface DayResult {
  readonly server: Server;
  readonly outcomes: readonly Outcome[];
  readonly costs: Costs;
}

/** The default options. `--verbose` prints every loss and cost on every server, and `--once` confirms no difference. */
export const routineOptions = { ...buildOptions, verbose: false, once: false };

/** Days start one at a time, because a start takes most of a day's CPU time. */
let lastStart: Promise<unknown> = Promise.resolve();

/**
 * Runs one check for each event and trial. `scripts/testing/in-namespaces.mjs` sets `--arena` if the network is
 * private.
 */
export const main = defineSuite({
  name: "routine days",
  options: { ...routineOptions, arena: "" },
  concurrency: 6,

  checks({ options, fixture, isSample }) {
    const builds = fixture(() => buildAll(options));
    const isIsolated = options.arena === "namespaces";
    const namespace: Tool = { name: "a network namespace", isInstalled: () => isIsolated };
    if (!isIsolated) console.log("this machine allows no network namespaces, so the trials and packet loss cannot run");

    const eventChecks = Array.from(events, ([name, event]) => ({
      name,
      needs: event.dropsPackets ? ["nft", namespace] : [],
      isInSample: event.isInSample === true && (isIsolated || !event.dropsPackets),
      timeoutMs: 20 * 60_000,
      run: async (context: CheckContext) =>
        judge({ ...context, name, event, builds: await builds(), options, isSample }),
    }));
    const trialChecks = Object.entries(trials).map(([name, trial]) => ({
      name,
      needs: [...trial.needs, "nsenter", namespace],
      isInSample: trial.isInSample === true && isIsolated,
      run: async (context: CheckContext) => trial.run(await builds(), context),
    }));
    return [...eventChecks, ...trialChecks];
  },
});

/**
 * Throws if an unintended difference shows in two runs out of two. One is not enough, because libraries pick members
 * at random and have races of their own, and peak memory depends on when V8 collects garbage.
 */
async function judge(comparison: Comparison): Promise<string> {
  const first = await compare(comparison);
  if (comparison.options.once) expectNoComplaints(first.faults.map(describe));
  if (first.faults.length === 0) return first.summary;

  for (const fault of first.faults) comparison.print(`to be confirmed: ${describe(fault)}`);
  const { faults, summary } = await compare(comparison);
  const confirmed = faults.filter(({ subject }) => first.faults.some((one) => one.subject === subject));
  expectNoComplaints(confirmed.map(describe));

  return `${summary}; ${first.faults.length + faults.length} showed in only one of two runs`;
}

async function compare(comparison: Comparison): Promise<{ faults: Difference[]; summary: string }> {
  const { name, builds, options, print } = comparison;
  const isControl = name === "no event";

  const judged = await liveThrough(builds.judged, comparison);
  assert(judged !== undefined, "only a reference may fail in an event");
  const servers = referencesFor(comparison, isControl || !judged.outcomes.every(hasSurvived));
  const results = await Promise.all(servers.map((server) => liveThrough(server, comparison)));
  const references = results.filter((result) => result !== undefined);
  const expected = references.flatMap(({ outcomes }) => outcomes);

  const all = [judged, ...references];
  if (options.verbose) for (const line of all.flatMap(describeResult)) print(line);
  if (isControl) {
    // A broken application, observer or meter would fail everywhere, and so pass every comparison. The references'
    // proxies are exempt, because Go's renews no lease under authentication.
    const direct = expected.filter(({ route }) => route === "direct");
    expectNoComplaints([...judged.outcomes, ...direct].flatMap(describeLoss));
    const { "disk use of the proxy": _, ...used } = judged.costs;
    assert(Math.min(...Object.values(used)) > 0, `a cost was not measured: ${describeCosts(judged.costs)}`);
  }

  const release = references.find(({ server }) => server === builds.release);
  const excesses = release === undefined ? [] : findExcesses(judged.costs, release.costs);
  const differences = [...findDifferences(name, judged.outcomes, expected), ...excesses];
  const faults = differences.filter(({ isIntended }) => !isIntended);
  const counts = all.map(
    ({ server, outcomes }) => `${outcomes.filter(hasSurvived).length} of ${outcomes.length} on ${server.name}`,
  );
  return { faults, summary: `${counts.join(", ")}; ${differences.length - faults.length} intended differences` };
}

/** Returns the references that can change the verdict. A sample runs none for the sake of its costs alone. */
function referencesFor({ builds, options, isSample }: Comparison, needsOutcomes: boolean): Server[] {
  if (needsOutcomes || options.verbose) return [builds.release, builds.go];
  return isSample ? [] : [builds.release];
}

/**
 * Runs the event on one server, and returns what the applications can do afterwards and what the day has cost. If the
 * cluster itself fails, rejects for the judged build, and returns undefined for a reference: it sets no expectation.
 */
async function liveThrough(server: Server, comparison: Comparison): Promise<DayResult | undefined> {
  const { event, builds, dir, defer, print } = comparison;
  const day = new Day(server, { builds, setup: event, dir: mkdtempSync(join(dir, "day-")) });
  defer(() => day.stop());
  const start = lastStart.then(() => day.start());
  lastStart = start.catch(() => {});
  await start;

  const meter = new CostMeter(() => day.consumers);
  defer(() => meter.stop());
  try {
    for (const step of event.steps) await step(day);
    // The second events show whether a watch has survived the cancellation of its neighbour by the first.
    await day.publish();
    await day.publish();
  } catch (error) {
    if (server === builds.judged || event.steps.length === 0) throw error;

    print(`not compared with ${server.name}, whose cluster failed: ${String(error).slice(0, 200)}`);
    await day.stop();
    return undefined;
  }

  // The judged build gets more time, so that a recovery near the deadline is no difference.
  const outcomes = await new Observer(day).observe(server === builds.judged ? 20 : 8);
  const costs = meter.stop();
  await day.stop();
  return { server, outcomes, costs };
}

function describeResult({ server, outcomes, costs }: DayResult): string[] {
  return [...outcomes.flatMap(describeLoss), `cost on ${server.name}: ${describeCosts(costs)}`];
}

function describe({ subject, detail }: Difference): string {
  return `${subject}: ${detail}`;
}

function describeLoss({ server, library, route, ability, loss }: Outcome): string[] {
  return loss === undefined ? [] : [`lost on ${server}: ${library.name}, ${route}, ${ability}: ${loss}`];
}
