/** Runs each routine event on the judged build and on the references, and compares what the applications saw. */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { type CheckContext, defineSuite, expectNoComplaints, type Tool } from "../../harness/index.ts";
import { type Builds, buildAll, buildOptions, type Server } from "./builds.ts";
import { Day } from "./day.ts";
import { type EventName, events, type RoutineEvent } from "./events.ts";
import { Observer } from "./observer.ts";
import { type Difference, findDifferences, hasSurvived, type Outcome } from "./verdict.ts";

interface Comparison extends CheckContext {
  readonly name: EventName;
  readonly event: RoutineEvent;
  readonly builds: Builds;
  readonly options: typeof routineOptions;
}

/** The default options. `--verbose` prints every loss on every server, and `--once` confirms no difference. */
export const routineOptions = { ...buildOptions, verbose: false, once: false };

/** Days start one at a time, because a start takes most of a day's CPU time. */
let lastStart: Promise<unknown> = Promise.resolve();

/** Runs one check for each event. `scripts/in-namespaces.mjs` sets `--arena` if the network is private. */
export const main = defineSuite({
  name: "routine days",
  options: { ...routineOptions, arena: "" },
  concurrency: 6,

  checks({ options, fixture }) {
    const builds = fixture(() => buildAll(options));
    const isIsolated = options.arena === "namespaces";
    const namespace: Tool = { name: "a network namespace", isInstalled: () => isIsolated };
    if (!isIsolated) console.log("this machine allows no network namespaces, so packet loss cannot be tested");

    return Array.from(events, ([name, event]) => ({
      name,
      needs: event.dropsPackets ? ["nft", namespace] : [],
      isInSample: event.isInSample === true && (isIsolated || !event.dropsPackets),
      timeoutMs: 20 * 60_000,
      run: async (context) => judge({ ...context, name, event, builds: await builds(), options }),
    }));
  },
});

/**
 * Throws if an unintended difference shows in two runs out of two. One is not enough, because libraries pick members
 * at random and have races of their own.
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
  // If everything has survived, no outcome of a reference can change the verdict.
  const servers = options.verbose || isControl || !judged.every(hasSurvived) ? builds.references : [];
  const references = await Promise.all(servers.map((server) => liveThrough(server, comparison)));

  const all = [judged, ...references];
  if (options.verbose) for (const loss of all.flat().flatMap(describeLoss)) print(loss);
  if (isControl) {
    // A broken application or observer would fail everywhere, and so pass every comparison. The references' proxies
    // are exempt, because Go's renews no lease under authentication.
    const direct = references.flat().filter(({ route }) => route === "direct");
    expectNoComplaints([...judged, ...direct].flatMap(describeLoss));
  }

  const differences = findDifferences(name, judged, references.flat());
  const faults = differences.filter(({ isIntended }) => !isIntended);
  const counts = all.map((one) => `${one.filter(hasSurvived).length} of ${one.length} on ${one[0]?.server}`);
  return { faults, summary: `${counts.join(", ")}; ${differences.length - faults.length} intended differences` };
}

/** Runs the event on one server, and returns what the applications can do afterwards. */
async function liveThrough(server: Server, { event, builds, dir, defer }: Comparison): Promise<Outcome[]> {
  const day = new Day(server, event, mkdtempSync(join(dir, "day-")));
  defer(() => day.stop());
  const start = lastStart.then(() => day.start(builds.libraries));
  lastStart = start.catch(() => {});
  await start;

  for (const step of event.steps) await step(day);
  // The second events show whether a watch has survived the cancellation of its neighbour by the first.
  await day.publish();
  await day.publish();

  // The judged build gets more time, so that a recovery near the deadline is no difference.
  const outcomes = await new Observer(day).observe(server === builds.judged ? 20 : 8);
  await day.stop();
  return outcomes;
}

function describe({ subject, detail }: Difference): string {
  return `${subject}: ${detail}`;
}

function describeLoss({ server, library, route, ability, loss }: Outcome): string[] {
  return loss === undefined ? [] : [`lost on ${server}: ${library.name}, ${route}, ${ability}: ${loss}`];
}
