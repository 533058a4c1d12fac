/** Executes the scenario steps that use gRPC streams. `scenario.ts` describes each kind of step. */
import { isObject, type Json, type JsonObject, sortedBy, valueAt } from "../json.ts";
import { pause, waitUntil } from "../wait-until.ts";
import type { Connection, Stream } from "./connection.ts";
import { normalizeMessage, normalizeStatus } from "./normalize.ts";
import { buildMessage, buildMetadata } from "./requests.ts";
import type { Call, Step } from "./scenario.ts";
import { type Message, methodOf } from "./schema.ts";
import { summarizeEvents, summarizeSnapshot } from "./summaries.ts";
import type { Variables } from "./variables.ts";

const receiveTimeoutMs = 5000;

const watchIdOf = (message: Message): string => String(message["watch_id"]);
const eventsOf = (message: Message): Message[] => message["events"] as Message[];
const hasEventsOf = (watchId: string) => (message: Message) =>
  watchIdOf(message) === watchId && eventsOf(message).length > 0;

/** Executes the gRPC stream steps of one run of a scenario. Disposal cancels the streams. */
export class StreamSteps {
  readonly #connection: Connection;
  readonly #variables: Variables;
  readonly #streams = new Map<string, Stream>();
  /**
   * Every stream opened so far, including those that are not in `#streams` because they have no ID or their ID was
   * reused.
   */
  readonly #opened: Stream[] = [];

  constructor(connection: Connection, variables: Variables) {
    this.#connection = connection;
    this.#variables = variables;
  }

  async open(step: Step<"open" | "sopen">): Promise<undefined> {
    const stream = this.#open(step);
    this.#streams.set(step.id, stream);
    if (step.do === "open") return;

    stream.call.end(buildMessage(step.req, { type: stream.method.request, variables: this.#variables }));
    await pause(step.ms ?? 80);
  }

  send({ id, msg }: Step<"send">): undefined {
    const { call, method } = this.#stream(id);
    call.write(buildMessage(msg, { type: method.request, variables: this.#variables }));
  }

  close({ id }: Step<"close">): undefined {
    this.#stream(id).call.end();
  }

  cancel({ id }: Step<"cancel">): undefined {
    this.#stream(id).call.cancel();
  }

  async receive({ id, n, watch, sort, ms = receiveTimeoutMs }: Step<"recv">): Promise<Json> {
    const { inbox } = this.#stream(id);
    const matches = (message: Message) => watch === undefined || watchIdOf(message) === String(watch);
    await waitUntil(() => inbox.messages.filter(matches).length >= n || inbox.status !== undefined, ms);

    const taken = inbox.take(matches, n);
    const msgs = this.#normalize(id, sort ? sortedBy(taken, (message) => Number(watchIdOf(message))) : taken);
    if (taken.length < n && inbox.status !== undefined)
      msgs.push({ ended: normalizeStatus(inbox.status, this.#variables) });
    return { msgs };
  }

  async events(step: Step<"events">): Promise<Json> {
    const { inbox } = this.#stream(step.id);
    const matches = hasEventsOf(String(step.watch));
    await waitForEvents(step, () => inbox.messages.filter(matches));

    return summarizeEvents(inbox.take(matches), this.#variables);
  }

  async sync(step: Step<"sync">): Promise<Json> {
    await waitForEvents(step, () => step.ids.flatMap((id) => this.#stream(id).inbox.messages));

    return Object.fromEntries(step.ids.map((id) => [id, this.#takeEventsByWatch(id)]));
  }

  async quiet({ id, want, ms = 250 }: Step<"quiet">): Promise<Json> {
    const recorded = valueAt(want, "msgs");
    const recordedCount = Array.isArray(recorded) ? recorded.length : 0;
    await waitUntil(() => this.#stream(id).inbox.messages.length >= recordedCount, receiveTimeoutMs);

    await pause(ms);
    return { msgs: this.#normalize(id, this.#stream(id).inbox.take()) };
  }

  async status({ id, ms = receiveTimeoutMs }: Step<"status">): Promise<Json> {
    const { inbox } = this.#stream(id);
    await waitUntil(() => inbox.status !== undefined, ms);

    const unread = this.#normalize(id, inbox.take());
    return {
      status: inbox.status === undefined ? "open" : normalizeStatus(inbox.status, this.#variables),
      msgs: unread.length > 0 ? unread : undefined,
    };
  }

  async snapshot(step: Step<"snapshot">): Promise<Json> {
    const { call, inbox } = this.#open({ ...step, rpc: "Maintenance.Snapshot" });
    call.end({});
    await waitUntil(() => inbox.status !== undefined, 20_000);

    if (inbox.status === undefined) throw new Error("the snapshot did not end within 20 s");
    if (inbox.status.code !== 0) return { err: normalizeStatus(inbox.status, this.#variables) };
    return { ok: summarizeSnapshot(inbox.take()) };
  }

  [Symbol.dispose](): void {
    for (const { call } of this.#opened) call.cancel();
  }

  #open(step: Call): Stream {
    const stream = this.#connection.open(methodOf(step.rpc), { metadata: buildMetadata(step, this.#variables) });
    this.#opened.push(stream);
    return stream;
  }

  #stream(id: string): Stream {
    const stream = this.#streams.get(id);
    if (stream === undefined) throw new Error(`no earlier step opens the stream ${id}`);
    return stream;
  }

  #normalize(id: string, messages: readonly Message[]): Json[] {
    const type = this.#stream(id).method.response;
    return messages.map((message) => normalizeMessage(message, { type, variables: this.#variables }));
  }

  #takeEventsByWatch(id: string): JsonObject {
    const { inbox } = this.#stream(id);
    const byWatch: JsonObject = {};

    for (const watchId of sortedBy([...new Set(inbox.messages.map(watchIdOf))], Number)) {
      const responses = inbox.take(hasEventsOf(watchId));
      if (responses.length > 0) byWatch[watchId] = summarizeEvents(responses, this.#variables);
    }
    return byWatch;
  }
}

/**
 * Waits for as many events as the recording has, then briefly for unexpected extra ones. Without a recording, waits
 * until events stop arriving.
 */
async function waitForEvents(step: Step<"events" | "sync">, received: () => Message[]): Promise<void> {
  const count = () => received().flatMap(eventsOf).length;
  const timeoutMs = step.ms ?? receiveTimeoutMs;

  if (step.want !== undefined) {
    const expected = recordedEventCount(step.want);
    await waitUntil(() => count() >= expected, timeoutMs);
    return pause(step.do === "events" && expected === 0 ? 150 : 15);
  }

  const deadlineMs = performance.now() + timeoutMs;
  let previous: number;
  do {
    previous = count();
    await pause(step.idle ?? 350);
  } while (count() > previous && performance.now() < deadlineMs);
}

function recordedEventCount(want: Json): number {
  if (!isObject(want)) return 0;
  if (Array.isArray(want["events"])) return want["events"].length;
  return Object.values(want).reduce<number>((sum, part) => sum + recordedEventCount(part), 0);
}
