/**
 * A watch client: it opens its watch on every process run of the host, resumes after the last reported revision, and
 * records everything. A slow client pauses after some responses.
 */
import { type mvccpb, services, WatchCreateRequest, WatchRequest, type WatchResponse } from "@etcd-ts/proto";
import type { Kv, SeenEvent, WatchLog } from "../checks/v3/history.ts";
import type { Life } from "../cluster/simulated-host.ts";
import type { World } from "../cluster/world.ts";
import type { LocalStream } from "../host/local-calls.ts";
import type { WatchSpec } from "../models/schedule/step.ts";
import { spanOf, textOf } from "./build-request.ts";

const pauseMs = 40;
/** The delay before the client retries a rejected watch. Learners reject all watches. */
const retryMs = 200;

/** Settings and dependencies of a simulated v3 watch client. */
export interface WatchClientParts {
  readonly world: World;
  readonly spec: WatchSpec;
  readonly log: WatchLog;
  /** The first revision to watch; 0 means from now on. */
  readonly from: number;
  /** Called with each revision that the watch receives in an event or a progress notification. */
  onRevision(revision: number): void;
}

/** A client that watches keys, and resumes after each restart of its member. */
export class WatchClient {
  readonly #parts: WatchClientParts;
  #stream: LocalStream<WatchRequest> | undefined;
  #life: Life | undefined;
  /** A counter that identifies the current stream, so that late responses of an earlier stream can be ignored. */
  #opened = 0;
  #next: number;
  #taken = 0;

  constructor(parts: WatchClientParts) {
    this.#parts = parts;
    this.#next = parts.from;
  }

  /** The first revision that the client has not yet received. */
  get next(): number {
    return this.#next;
  }

  /** Opens the watch on a serving process. */
  open(life: Life): void {
    const { spec } = this.#parts;
    this.#life = life;
    this.#taken = 0;
    const opened = ++this.#opened;
    life.clock.enter(() => {
      const stream = life.calls.open(services.Watch.Watch, {
        message: (response) => this.#life !== life || this.#opened !== opened || this.#receive(response, life),
        end: () => this.#opened === opened && this.#openLater(life, retryMs),
      });
      this.#stream = stream;
      const { prevKv, progressNotify } = spec;
      const wanted = { startRevision: this.#next, filters: [...spec.filters], prevKv, progressNotify };
      stream.send(WatchRequest.create({ createRequest: WatchCreateRequest.create({ ...spanOf(spec), ...wanted }) }));
    });
  }

  /** Disconnects the client, for example after the server process has ended. */
  drop(): void {
    this.#life = undefined;
    this.#stream = undefined;
  }

  /** Requests a progress notification for the watch. */
  askProgress(): void {
    const stream = this.#stream;
    this.#life?.clock.enter(() => stream?.send(WatchRequest.create({ progressRequest: {} })));
  }

  #openLater(life: Life, delayMs: number): void {
    this.#parts.world.clock.setTimer(delayMs, () => {
      if (this.#life === life) this.open(life);
    });
  }

  /** Handles a watch response. Returns false if the client pauses, and so accepts no more responses for now. */
  #receive(response: WatchResponse, life: Life): boolean {
    if (life.clock.dead) return true;
    const { log, world } = this.#parts;
    const at = world.nextSequence();
    const revision = response.header?.revision ?? 0;
    if (response.canceled && response.created) this.drop();
    else if (response.canceled) {
      log.told.push({ kind: "compacted", at, revision: response.compactRevision });
      this.#next = response.compactRevision;
      this.#opened++;
      this.#openLater(life, 1);
    } else if (response.created) {
      if (this.#next === 0) this.#next = revision + 1;
      log.told.push({ kind: "created", at, revision, life: life.number, from: this.#next });
    } else if (response.events.length > 0) this.#events(response.events, at);
    else {
      log.told.push({ kind: "progress", at, revision });
      this.#next = Math.max(this.#next, revision + 1);
      this.#parts.onRevision(revision);
    }
    return this.#takesMore(life);
  }

  #events(raw: readonly mvccpb.Event[], at: number): void {
    const events = raw.map(eventOf);
    const revision = events[events.length - 1]!.revision;
    const ms = this.#parts.world.clock.nowMs();
    this.#parts.log.told.push({ kind: "events", at, ms, revision, events });
    this.#next = revision + 1;
    this.#parts.onRevision(revision);
  }

  #takesMore(life: Life): boolean {
    const { spec, world } = this.#parts;
    if (spec.slow === 0 || ++this.#taken % spec.slow !== 0) return true;
    const stream = this.#stream;
    world.clock.setTimer(pauseMs, () => {
      if (this.#life === life) life.clock.enter(() => stream?.writable());
    });
    return false;
  }
}

/** Converts an event's bytes to strings. */
export function eventOf({ type, kv, prevKv }: mvccpb.Event): SeenEvent {
  const key = textOf(kv!.key);
  return {
    revision: kv!.modRevision,
    key,
    kv: type === 1 ? undefined : kvOf(kv!),
    prevKv: prevKv === undefined ? undefined : kvOf(prevKv),
  };
}

/** Converts a key-value pair's bytes to strings. */
export function kvOf({ key, value, createRevision, modRevision, version, lease }: mvccpb.KeyValue): Kv {
  return { key: textOf(key), value: textOf(value), createRevision, modRevision, version, lease };
}
