/** Executes the steps of v3 scenarios that use HTTP/1.1. `scenario.ts` describes each kind of step. */
import { Exchange, type HttpRequest } from "../exchange.ts";
import { type Json, type JsonObject, mapFields, parseJson } from "../json.ts";
import { pause, waitUntil } from "../wait-until.ts";
import { normalizeJson } from "./normalize-json.ts";
import { buildJson } from "./requests.ts";
import type { Step } from "./scenario.ts";
import type { Variables } from "./variables.ts";

interface LineStream {
  readonly path: string;
  readonly exchange: Exchange;
  linesRead: number;
}

/** Executes the HTTP steps of one run of a scenario. Disposal cancels the streams. */
export class GatewaySteps {
  readonly #origin: string;
  readonly #variables: Variables;
  readonly #streams = new Map<string, LineStream>();

  constructor(endpoint: string, variables: Variables) {
    this.#origin = `http://${endpoint}`;
    this.#variables = variables;
  }

  async request(step: Step<"http">): Promise<Json> {
    const { method = "POST", path } = step;
    const headers = mapFields(step.headers ?? {}, (value) => this.#variables.resolveText(value));
    const response = await this.#fetch({
      method,
      path,
      headers,
      body: step.text ?? buildJson(step.body, this.#variables),
    });

    const head: JsonObject = { status: response.status, type: response.headers["content-type"] };
    for (const name of step.show ?? []) head[`h:${name}`] = response.headers[name] ?? null;

    if (step.lines)
      return {
        ...head,
        lines: response.text
          .trim()
          .split("\n")
          .map((line) => this.#normalize(line, path)),
      };
    if (parseJson(response.text) === undefined) return { ...head, text: this.#variables.errorText(response.text) };
    return { ...head, json: this.#normalize(response.text, path) };
  }

  async metrics({ names }: Step<"metrics">): Promise<Json> {
    const { status, text } = await this.#fetch({ method: "GET", path: "/metrics" });

    const types = new Map(Array.from(text.matchAll(/^# TYPE (\S+) (\S+)/gm), ([, name, type]) => [name, type]));
    return { status, metrics: Object.fromEntries(names.map((name) => [name, types.get(name) ?? null])) };
  }

  open(step: Step<"hopen">): undefined {
    const body = buildJson(step.body, this.#variables) ?? "";
    const headers = {
      connection: "keep-alive",
      "content-type": "application/json",
      "content-length": String(Buffer.byteLength(body)),
      ...step.headers,
    };

    const exchange = new Exchange(this.#origin, { method: "POST", path: step.path, headers, body });
    this.#streams.set(step.id, { path: step.path, exchange, linesRead: 0 });
  }

  async receive({ id, n, ms = 5000 }: Step<"hrecv">): Promise<Json> {
    const stream = this.#stream(id);
    const { exchange, path } = stream;
    await waitUntil(() => unreadLines(stream).length >= n || exchange.isEnded, ms);

    const lines = unreadLines(stream).slice(0, n);
    stream.linesRead += lines.length;
    return {
      status: exchange.status || undefined,
      type: exchange.headers["content-type"],
      lines: lines.map((line) => this.#normalize(line, path)),
    };
  }

  async close({ id }: Step<"hclose">): Promise<undefined> {
    this.#stream(id).exchange.cancel();
    await pause(30);
  }

  [Symbol.dispose](): void {
    for (const { exchange } of this.#streams.values()) exchange.cancel();
  }

  async #fetch(request: HttpRequest): Promise<Exchange> {
    const response = await new Exchange(this.#origin, request).finish(10_000);
    if (!response.isComplete) throw new Error(`no complete response to ${request.method} ${request.path}`);
    return response;
  }

  #stream(id: string): LineStream {
    const stream = this.#streams.get(id);
    if (stream === undefined) throw new Error(`no earlier step opens the stream ${id}`);
    return stream;
  }

  #normalize(text: string, path: string): Json {
    return normalizeJson(JSON.parse(text), { path, key: "", variables: this.#variables });
  }
}

function unreadLines({ exchange, linesRead }: LineStream): string[] {
  const lines = exchange.text.split("\n");
  if (!exchange.isComplete) lines.pop();
  return lines.filter((line) => line.trim() !== "").slice(linesRead);
}
