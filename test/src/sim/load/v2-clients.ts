/**
 * The simulated clients of the v2 API: they send a schedule's requests to the current process of a host, and record the
 * responses. They remember the last state seen at each key, for use in compares.
 */
import type { HttpResponse } from "@etcd-ts/server";
import type { V2Call, V2ErrorJson, V2EventJson, V2History } from "../checks/v2/v2-history.ts";
import type { Life, SimulatedHost } from "../cluster/simulated-host.ts";
import type { World } from "../cluster/world.ts";
import { askV2, type V2Asked, type V2Form } from "../host/v2-door.ts";
import type { V2CallSpec } from "./v2-step.ts";

/** The host that a request is sent to, its index, and the number of the schedule step that sends the request. */
export interface V2Target {
  readonly host: SimulatedHost;
  readonly index: number;
  readonly step: number;
}

const methods = {
  set: "PUT",
  create: "PUT",
  update: "PUT",
  createInOrder: "POST",
  delete: "DELETE",
  read: "GET",
} as const;
const flag = (is: boolean) => (is ? "true" : undefined);
/**
 * Maximum number of pending writes. If more than this committed at once, they could overflow a member's event history
 * before it is dumped.
 */
const pendingMax = 600;
const pendingMs = 10_000;
/** An abort signal that never fires, for requests that are never cancelled. */
const never = new AbortController().signal;

/** Sends the v2 requests of all simulated clients, and records them. */
export class V2Clients {
  readonly #world: World;
  readonly #history: V2History;
  readonly #seen = new Map<string, { value: string; index: number }>();
  /** The highest index that any client has seen. */
  latest = 1;

  constructor(world: World, history: V2History) {
    this.#world = world;
    this.#history = history;
  }

  /** Sends the request of a step. Does nothing while the host is not serving. */
  send(spec: V2CallSpec, target: V2Target): void {
    this.ask({ method: methods[spec.what], key: spec.key, form: this.#formOf(spec) }, target);
  }

  /** Sends up to `count` writes at once, limited so that at most `pendingMax` recent requests are pending. */
  flood(count: number, target: V2Target): void {
    const sinceMs = this.#world.clock.nowMs() - pendingMs;
    const pending = this.#history.calls.filter(({ index, calledMs }) => index === undefined && calledMs > sinceMs);
    for (let i = 0; i < Math.min(count, pendingMax - pending.length); i++) {
      this.ask({ method: "PUT", key: `/f/${i % 5}`, form: { value: `f${target.step}.${i}` } }, target);
    }
  }

  /** Sends a request, and records its response, if any. */
  ask(asked: V2Asked, { host, index, step }: V2Target): void {
    const { life } = host;
    if (life?.serving !== true) return;
    const { clock } = this.#world;
    const wallMs = life.clock.wallMs();
    const call: V2Call = {
      step,
      host: index,
      life: life.number,
      asked,
      calledAt: this.#world.nextSequence(),
      calledMs: clock.nowMs(),
      calledWallMs: wallMs,
      returnedWallMs: Number.POSITIVE_INFINITY,
      returnedAt: Number.POSITIVE_INFINITY,
      returnedMs: Number.POSITIVE_INFINITY,
      status: 0,
      index: undefined,
      event: undefined,
      error: undefined,
    };
    this.#history.calls.push(call);
    life.clock.enter(() => void askV2(life.v2!, asked, never).then((response) => this.#done(call, life, response)));
  }

  /** Records the state of a key from an event. */
  note({ node }: V2EventJson): void {
    if (node?.key === undefined || node.modifiedIndex === undefined) return;
    this.latest = Math.max(this.latest, node.modifiedIndex);
    this.#seen.set(node.key, { value: node.value ?? "", index: node.modifiedIndex });
  }

  #done(call: V2Call, life: Life, response: HttpResponse): void {
    if (life.clock.dead) return;
    call.returnedAt = this.#world.nextSequence();
    call.returnedMs = this.#world.clock.nowMs();
    call.returnedWallMs = life.clock.wallMs();
    call.status = response.status;
    const index = response.headers["X-Etcd-Index"];
    if (index !== undefined) call.index = Number(index);
    const json = readJson(response.body);
    if (json === undefined) return;
    if ("errorCode" in json) call.error = json;
    else {
      call.event = json;
      this.note(json);
    }
  }

  #formOf(spec: V2CallSpec): V2Form {
    const { what, value, ttl, refresh, recursive, quorum, noValueOnSuccess, dir } = spec;
    const plain = value === "" ? undefined : value;
    const prevExist = what === "create" ? "false" : what === "update" ? "true" : undefined;
    return {
      value: plain,
      ttl: ttl === undefined ? undefined : String(ttl),
      prevExist,
      ...this.#compareOf(spec),
      dir: flag(dir),
      refresh: flag(refresh),
      recursive: flag(recursive),
      quorum: flag(quorum),
      noValueOnSuccess: flag(noValueOnSuccess),
    };
  }

  #compareOf({ compare, key }: V2CallSpec): V2Form {
    const { value, index } = this.#seen.get(key) ?? { value: "", index: 1 };
    const prevValue = value === "" ? "nothing" : value;
    switch (compare) {
      case "none":
        return {};
      case "seenValue":
        return { prevValue };
      case "seenIndex":
        return { prevIndex: String(index) };
      case "seenBoth":
        return { prevValue, prevIndex: String(index) };
      case "wrongValue":
        return { prevValue: "never" };
      case "wrongIndex":
        return { prevIndex: "1" };
      default:
        return compare satisfies never;
    }
  }
}

/** Parses a response body. Returns undefined unless the body is a single JSON document. */
export function readJson(body: HttpResponse["body"]): V2EventJson | V2ErrorJson | undefined {
  if (typeof body !== "string") return undefined;
  try {
    return JSON.parse(body) as V2EventJson | V2ErrorJson;
  } catch {
    return undefined;
  }
}
