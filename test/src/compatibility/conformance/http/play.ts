/** Plays an HTTP scenario on a running server, to record its responses or to compare them with the recording. */
import { Agent } from "node:http";
import { Exchange, type HttpRequest } from "../exchange.ts";
import { parseJson, printed, valueAt } from "../json.ts";
import type { StepResult } from "../step-result.ts";
import { pause, waitUntil } from "../wait-until.ts";
import { buildRequest, type Context } from "./build-request.ts";
import { compareResponse } from "./compare.ts";
import { mergeResponses } from "./merge.ts";
import { documentsOf, type Observed, observe } from "./observe.ts";
import type { Expected, HttpRecording } from "./recording.ts";
import { appliesTo, type HttpScenario, type HttpStep, type Target } from "./scenario.ts";

interface Run {
  readonly base: number;
  /** The responses, keyed by the position of their step in the scenario. */
  readonly responses: ReadonlyMap<number, Observed>;
  /** For each response, the time since the start of the scenario, without the scenario's sleeps. */
  readonly lagsSeconds: ReadonlyMap<number, number>;
}

interface Session extends Context {
  readonly background: Map<string, { step: HttpStep; exchange: Exchange }>;
}

/**
 * For each of the recorder's runs, the number of writes made before it, so that each run starts at a different v2
 * index.
 */
const paddingWrites = [1, 7, 12];
const repeatConnections = 8;
const recordedResponseMsMax = 5_000;

/** Replays a recording and, unless it is `isolated`, deletes its keys. Returns a result for each recorded response. */
export async function replayHttp(
  { scenario, responses }: HttpRecording,
  { target, isStrict = false }: { target: Target; isStrict?: boolean },
): Promise<StepResult[]> {
  const run = await play(scenario, target, responses);

  return responses.map((want) => {
    const got = run.responses.get(want.step);
    const { do: request, await: awaited, form } = scenario.steps[want.step - 1] ?? {};
    const comparison = { base: run.base, isStrict, lagSeconds: run.lagsSeconds.get(want.step) ?? 0 };
    return {
      scenario: scenario.name,
      step: want.step,
      request: printed({ do: request, await: awaited, form }),
      differences: got === undefined ? ["step: did not run"] : compareResponse(want, got, comparison),
    };
  });
}

/** Plays a scenario three times, each on a new server from `start`, and returns the merged responses. */
export async function recordHttp(
  scenario: HttpScenario,
  { start, predecessor }: { start: () => Promise<Target & AsyncDisposable>; predecessor: HttpScenario | undefined },
): Promise<Expected[]> {
  const runs: Run[] = [];
  for (const writes of paddingWrites) {
    await using target = await start();
    if (predecessor !== undefined) await play(predecessor, target);
    if (!scenario.absolute) await advanceIndex(target, writes);
    runs.push(await play(scenario, target));
  }

  const bases = runs.map(({ base }) => base);
  return Array.from(runs[0]?.responses.keys() ?? [], (step) => {
    const responses = runs.flatMap((run) => run.responses.get(step) ?? []);
    return { step, ...mergeResponses(responses, bases) };
  });
}

/** Returns the index of the v2 store, or NaN if the server does not report one. */
export async function storeIndex({ url }: Target): Promise<number> {
  const root = await new Exchange(url, { method: "GET", path: "/v2/keys/" }).finish();
  return Number(root.headers["x-etcd-index"]);
}

async function play(scenario: HttpScenario, target: Target, recorded: readonly Expected[] = []): Promise<Run> {
  const base = await storeIndex(target);
  if (Number.isNaN(base)) throw new Error(`cannot start ${scenario.name}: ${target.url} reports no X-Etcd-Index`);

  const session: Session = { ...target, base, saved: new Map(), background: new Map() };
  const responses = new Map<number, Observed>();
  const lagsSeconds = new Map<number, number>();
  const startedMs = performance.now();
  let sleptMs = 0;

  try {
    for (const [index, step] of scenario.steps.entries()) {
      if (!appliesTo(step, target.dialect)) continue;

      const want = recorded.find((response) => response.step === index + 1);
      if (step.await !== undefined && want !== undefined)
        await waitForRecorded(session.background.get(step.await)?.exchange, want);

      const response = await perform(step, session);
      if (response !== undefined) responses.set(index + 1, response);

      sleptMs += step.sleep ?? 0;
      lagsSeconds.set(index + 1, (performance.now() - startedMs - sleptMs) / 1000);
    }
  } finally {
    for (const { exchange } of session.background.values()) exchange.cancel();
  }

  if (!scenario.isolated) await deleteKeys(target, scenario.cleanup ?? []);
  return { base, responses, lagsSeconds };
}

/**
 * Waits until as much of a response has arrived as was recorded. A step's own timeout is too short for a busy machine.
 */
async function waitForRecorded(exchange: Exchange | undefined, { isComplete, body }: Expected): Promise<void> {
  if (exchange === undefined) return;

  const documentCount = Array.isArray(body?.documents) ? body.documents.length : 0;
  const hasDocuments = () => documentCount === 0 || documentsOf(exchange.text).length >= documentCount;
  await waitUntil(() => exchange.isEnded || (isComplete !== true && hasDocuments()), recordedResponseMsMax);
}

async function perform(step: HttpStep, session: Session): Promise<Observed | undefined> {
  if (step.await !== undefined) return awaitResponse(step.await, { step, session });
  if (step.sleep !== undefined) {
    await pause(step.sleep);
    return undefined;
  }

  const origin = step.on === "peer" ? session.peer : session.url;
  const request = buildRequest(step, session);
  if (step.repeat !== undefined) await repeat(request, { origin, times: step.repeat - 1 });
  const exchange = new Exchange(origin, request);

  if (step.bg !== undefined) {
    session.background.set(step.bg, { step, exchange });
    await waitUntil(() => exchange.status !== 0 || exchange.isEnded, step.settle ?? 250);
    await pause(step.after ?? 30);
    return undefined;
  }

  await exchange.finish(step.timeout);
  if (step.save !== undefined) session.saved.set(step.save, exchange);
  return step.quiet ? undefined : observe(exchange, { step, context: session });
}

async function awaitResponse(name: string, { step, session }: { step: HttpStep; session: Session }): Promise<Observed> {
  const started = session.background.get(name);
  if (started === undefined) throw new Error(`no earlier step starts the request ${name}`);

  const { exchange } = started;
  const hasEvents = () => step.events !== undefined && documentsOf(exchange.text).length >= step.events;
  const isInTime = await waitUntil(() => exchange.isEnded || hasEvents(), step.ms ?? 3000);
  // Wait briefly, so that unexpected extra events or the end of the stream are noticed.
  if (isInTime) await waitUntil(() => exchange.isEnded, 120);

  const response = observe(exchange, { step: { ...started.step, ...step }, context: session });
  if (step.keepOpen) exchange.text = "";
  else exchange.cancel();
  return response;
}

async function repeat(request: HttpRequest, { origin, times }: { origin: string; times: number }): Promise<void> {
  const agent = new Agent({ keepAlive: true });
  let remaining = times;
  const send = async (): Promise<void> => {
    while (remaining-- > 0) await new Exchange(origin, { ...request, agent }).finish();
  };

  await Promise.all(Array.from({ length: repeatConnections }, send));
  agent.destroy();
}

async function advanceIndex(target: Target, writes: number): Promise<void> {
  await repeat({ method: "PUT", path: "/v2/keys/_pad?value=x" }, { origin: target.url, times: writes });
  await deleteKeys(target, ["/_pad"]);
}

async function deleteKeys({ url }: Target, hiddenKeys: readonly string[]): Promise<void> {
  const listing = await new Exchange(url, { method: "GET", path: "/v2/keys/" }).finish();
  const root = parseJson(listing.text);
  const nodes = valueAt(root, "node.nodes") ?? valueAt(root, "kvs");
  const keys = Array.isArray(nodes) ? nodes.map((node) => String(valueAt(node, "key"))) : [];

  for (const key of [...keys, ...hiddenKeys]) {
    const path = `/v2/keys${key.split("/").map(encodeURIComponent).join("/")}?recursive=true`;
    await new Exchange(url, { method: "DELETE", path }).finish();
  }
}
