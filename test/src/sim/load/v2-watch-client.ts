/**
 * A client that watches a v2 key across all process runs of its host. A long poll resumes after the last index
 * received, and after "the history has been cleared" restarts from the server's current index. Once a stream has
 * received an event, it restarts with the next change.
 */
import type { HttpResponse } from "@etcd-ts/server";
import type { V2EventJson, V2History, V2WatchLog } from "../checks/v2/v2-history.ts";
import type { Life } from "../cluster/simulated-host.ts";
import type { World } from "../cluster/world.ts";
import { askV2 } from "../host/v2-door.ts";
import { readJson, type V2Clients } from "./v2-clients.ts";
import type { V2WatchSpec } from "./v2-step.ts";

/** The delay before a watch is reopened. */
const retryMs = 30;
const decoder = new TextDecoder();

/** Settings and dependencies of a simulated v2 watch client. */
export interface V2WatchParts {
  readonly world: World;
  readonly history: V2History;
  readonly clients: V2Clients;
  readonly spec: V2WatchSpec;
  readonly step: number;
  readonly host: number;
}

/** A client that watches a path, and resumes after each restart of its member. */
export class V2WatchClient {
  readonly #parts: V2WatchParts;
  #life: Life | undefined;
  #since: number;
  #log: V2WatchLog | undefined;
  /** The controller that aborts the current request, which notifies the server that the client has disconnected. */
  #abort: AbortController | undefined;

  constructor(parts: V2WatchParts) {
    this.#parts = parts;
    const { back } = parts.spec;
    this.#since = back === undefined ? 0 : Math.max(1, parts.clients.latest - back);
  }

  /** Opens the watch on a serving process. */
  open(life: Life): void {
    const { world, history, spec, step, host } = this.#parts;
    this.#life = life;
    const { key, recursive, stream } = spec;
    const log: V2WatchLog = {
      step,
      host,
      life: life.number,
      key,
      recursive,
      stream,
      since: this.#since,
      calledAt: world.nextSequence(),
      startIndex: undefined,
      startedAt: Number.POSITIVE_INFINITY,
      startedMs: Number.POSITIVE_INFINITY,
      error: undefined,
      told: [],
      ended: false,
    };
    history.watches.push(log);
    this.#log = log;
    const abort = new AbortController();
    this.#abort = abort;
    life.clock.enter(() => void this.#run(log, life, abort));
  }

  /** Disconnects the client after the server process has ended. */
  drop(): void {
    this.#life = undefined;

    // A process that ends at the instant of a response's headers may not have sent the past event that follows them.
    if (this.#log?.startedMs === this.#parts.world.clock.nowMs()) this.#log.ended = true;
  }

  async #run(log: V2WatchLog, life: Life, abort: AbortController): Promise<void> {
    const { recursive, stream, key, since } = log;
    const form = {
      wait: "true",
      recursive: recursive ? "true" : undefined,
      stream: stream ? "true" : undefined,
      waitIndex: since === 0 ? undefined : String(since),
    };
    const response = await askV2(life.v2!, { method: "GET", key, form }, abort.signal);
    if (life.clock.dead) return;
    this.#began(log, response);
    if (typeof response.body === "object" && Symbol.asyncIterator in response.body) {
      for await (const chunk of response.body) {
        if (life.clock.dead) return;
        for (const line of decoder.decode(chunk).trimEnd().split("\n")) this.#tell(log, line);
      }
    }
    if (life.clock.dead) return;
    log.ended = true;
    if (this.#abort === abort) this.#openLater(life);
  }

  #began(log: V2WatchLog, { headers, body }: HttpResponse): void {
    const json = readJson(body);
    if (json !== undefined && "errorCode" in json) log.error = json;
    const index = Number(headers["X-Etcd-Index"] ?? 0);
    log.startIndex = index;
    log.startedAt = this.#parts.world.nextSequence();
    log.startedMs = this.#parts.world.clock.nowMs();
    if (log.error === undefined || log.stream) return;
    this.#since = index + 1;
  }

  #tell(log: V2WatchLog, line: string): void {
    const { world, clients, spec } = this.#parts;
    const event = JSON.parse(line) as V2EventJson;
    log.told.push({ at: world.nextSequence(), ms: world.clock.nowMs(), event });
    clients.note(event);
    this.#since = spec.stream ? 0 : (event.node?.modifiedIndex ?? 0) + 1;
  }

  #openLater(life: Life): void {
    this.#parts.world.clock.setTimer(retryMs, () => {
      if (this.#life === life && life.serving) this.open(life);
    });
  }
}
