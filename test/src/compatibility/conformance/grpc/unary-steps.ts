/** Executes the scenario steps that make unary gRPC calls. `scenario.ts` describes each kind of step. */
import { type Json, valueAt } from "../json.ts";
import { pause, waitUntil } from "../wait-until.ts";
import type { CallOptions, Connection, Outcome } from "./connection.ts";
import { normalizeMessage, normalizeStatus } from "./normalize.ts";
import { buildMessage, buildMetadata } from "./requests.ts";
import type { Call, Step } from "./scenario.ts";
import { methodOf } from "./schema.ts";
import type { Variables } from "./variables.ts";

const writeMsMax = 3_000;

interface BackgroundCall {
  readonly rpc: string;
  readonly controller: AbortController;
  outcome?: Outcome;
}

/** Executes the unary gRPC steps of one run of a scenario. Disposal cancels the background calls. */
export class UnarySteps {
  readonly #connection: Connection;
  readonly #variables: Variables;
  readonly #calls = new Map<string, BackgroundCall>();

  constructor(connection: Connection, variables: Variables) {
    this.#connection = connection;
    this.#variables = variables;
  }

  async call(step: Call): Promise<Json> {
    return this.#normalize(step.rpc, await this.#send(step, { timeoutMs: step.deadline }));
  }

  async poll(step: Step<"poll">): Promise<Json> {
    const [path, value] = step.until;
    const deadlineMs = performance.now() + (step.ms ?? 8000);

    let response = await this.call(step);
    while ((valueAt(response, path) ?? null) !== value && performance.now() <= deadlineMs) {
      await pause(100);
      response = await this.call(step);
    }
    return response;
  }

  async raw(step: Step<"raw">): Promise<Json> {
    const unchanged = (bytes: Buffer) => bytes;
    const codec = { path: step.path, encode: unchanged, decode: unchanged };
    const metadata = buildMetadata(step, this.#variables);
    const outcome = await this.#connection.call(codec, Buffer.from(step.b64 ?? "", "base64"), { metadata });

    if ("error" in outcome) return { err: normalizeStatus(outcome.error, this.#variables) };
    return { ok: { bytes: outcome.value.length > 0 ? ">0" : "0" } };
  }

  async start(step: Step<"bg">): Promise<undefined> {
    const call: BackgroundCall = { rpc: step.rpc, controller: new AbortController() };
    this.#calls.set(step.id, call);

    await this.#awaitWrite(() => {
      void this.#send(step, { timeoutMs: 60_000, signal: call.controller.signal }).then((outcome) => {
        call.outcome = outcome;
      });
    });
    await pause(step.ms ?? 80);
  }

  async pending({ id, ms = 200 }: Step<"pending">): Promise<Json> {
    await pause(ms);
    return { pending: this.#background(id).outcome === undefined };
  }

  async finish({ id, ms = 6000 }: Step<"await">): Promise<Json> {
    const call = this.#background(id);
    await waitUntil(() => call.outcome !== undefined, ms);
    return call.outcome === undefined ? { pending: true } : this.#normalize(call.rpc, call.outcome);
  }

  async abort({ id, ms = 150 }: Step<"abort">): Promise<undefined> {
    await this.#awaitWrite(() => this.#background(id).controller.abort());
    await pause(ms);
  }

  [Symbol.dispose](): void {
    for (const { controller } of this.#calls.values()) controller.abort();
  }

  /**
   * Runs `act`, and waits for a new revision or a timeout. The background calls are locks and campaigns, which write a
   * key when they start and delete it when they are canceled. The next step may depend on that write.
   */
  async #awaitWrite(act: () => void): Promise<void> {
    const before = await this.#revision();
    act();

    const deadlineMs = performance.now() + writeMsMax;
    while ((await this.#revision()) === before && performance.now() < deadlineMs) await pause(10);
  }

  async #revision(): Promise<Json> {
    const outcome = await this.#connection.call(methodOf("KV.Range"), { key: Buffer.from("a") }, {});
    return "error" in outcome ? undefined : String(valueAt(outcome.value as Json, "header.revision"));
  }

  #background(id: string): BackgroundCall {
    const call = this.#calls.get(id);
    if (call === undefined) throw new Error(`no earlier step starts the call ${id}`);
    return call;
  }

  #send(step: Call, options: CallOptions): Promise<Outcome> {
    const method = methodOf(step.rpc);
    const request = buildMessage(step.req, { type: method.request, variables: this.#variables });
    const metadata = buildMetadata(step, this.#variables);
    return this.#connection.call(method, request, { ...options, metadata, authority: step.authority });
  }

  #normalize(rpc: string, outcome: Outcome): Json {
    if ("error" in outcome) return { err: normalizeStatus(outcome.error, this.#variables) };
    return { ok: normalizeMessage(outcome.value, { type: methodOf(rpc).response, variables: this.#variables }) };
  }
}
