/** Plays a v3 scenario on a running server, to record its responses or to compare them with the recording. */
import { status } from "@grpc/grpc-js";
import { type Json, printed, valueAt } from "../json.ts";
import type { StepResult } from "../step-result.ts";
import { pause } from "../wait-until.ts";
import { compareResponse } from "./compare.ts";
import { Connection } from "./connection.ts";
import { GatewaySteps } from "./gateway-steps.ts";
import { reset } from "./reset.ts";
import type { GrpcScenario, Step } from "./scenario.ts";
import { StreamSteps } from "./stream-steps.ts";
import { UnarySteps } from "./unary-steps.ts";
import { Variables } from "./variables.ts";

/**
 * Number of failed steps after which a scenario stops. Later failures mostly follow from these, and each may wait for a
 * timeout.
 */
const failedStepsMax = 5;

/** Resets the server and replays a scenario. Returns a result for each step that has a response. */
export async function replayGrpc(
  scenario: GrpcScenario,
  { endpoint, isStrict = false }: { endpoint: string; isStrict?: boolean },
): Promise<StepResult[]> {
  const results: StepResult[] = [];
  let failedSteps = 0;

  for await (const { step, position, response } of play(scenario.steps, endpoint)) {
    if (response === undefined && step.want === undefined) continue;

    const differences = compareResponse(step.want, response, { isStrict });
    results.push({
      scenario: scenario.name,
      step: position,
      request: printed({ ...step, want: undefined }),
      differences,
    });

    if (differences.length > 0) failedSteps++;
    if (failedSteps === failedStepsMax) break;
  }
  return results;
}

/**
 * Resets the server, plays the scenario, and returns it with the server's responses filled in. Throws if a step is
 * invalid or the server is unavailable.
 */
export async function recordGrpc(scenario: GrpcScenario, endpoint: string): Promise<GrpcScenario> {
  const requests = scenario.steps.map((step) => ({ ...step, want: undefined }));
  const steps: Step[] = [];

  for await (const { step, position, response } of play(requests, endpoint)) {
    const hasFailed =
      valueAt(response, "exception") !== undefined || valueAt(response, "err.code") === status.UNAVAILABLE;
    if (hasFailed) throw new Error(`cannot record ${scenario.name} step ${position}: ${printed(response)}`);

    steps.push({ ...step, want: response });
  }
  return { ...scenario, steps };
}

/**
 * Runs the steps and yields each normalized response. A step that throws yields `{ exception }`, which matches no
 * recording.
 */
async function* play(
  steps: readonly Step[],
  endpoint: string,
): AsyncGenerator<{ step: Step; position: number; response: Json }> {
  using connection = new Connection(endpoint);
  const variables = new Variables(await reset(connection), steps);

  using unary = new UnarySteps(connection, variables);
  using streams = new StreamSteps(connection, variables);
  using gateway = new GatewaySteps(endpoint, variables);

  for (const [index, step] of steps.entries()) {
    const response = await perform(step, { unary, streams, gateway }).catch((error) => ({ exception: String(error) }));
    yield { step, position: index + 1, response };
  }
}

async function perform(
  step: Step,
  { unary, streams, gateway }: { unary: UnarySteps; streams: StreamSteps; gateway: GatewaySteps },
): Promise<Json> {
  switch (step.do) {
    case "call":
      return unary.call(step);
    case "poll":
      return unary.poll(step);
    case "raw":
      return unary.raw(step);
    case "bg":
      return unary.start(step);
    case "pending":
      return unary.pending(step);
    case "await":
      return unary.finish(step);
    case "abort":
      return unary.abort(step);

    case "open":
    case "sopen":
      return streams.open(step);
    case "send":
      return streams.send(step);
    case "recv":
      return streams.receive(step);
    case "events":
      return streams.events(step);
    case "sync":
      return streams.sync(step);
    case "quiet":
      return streams.quiet(step);
    case "close":
      return streams.close(step);
    case "cancel":
      return streams.cancel(step);
    case "status":
      return streams.status(step);
    case "snapshot":
      return streams.snapshot(step);

    case "http":
      return gateway.request(step);
    case "hopen":
      return gateway.open(step);
    case "hrecv":
      return gateway.receive(step);
    case "hclose":
      return gateway.close(step);
    case "metrics":
      return gateway.metrics(step);

    case "sleep":
      await pause(step.ms);
      return undefined;
    default:
      throw new Error(`unknown step ${printed(step satisfies never)}`);
  }
}
