/**
 * The simulated clients: they send a schedule's requests to the current process of a host, and record the responses. If
 * the process dies first, the request has no response, and may or may not have taken effect.
 */
import { CompareResult, CompareTarget, type MethodInfo, type ResponseHeader, services } from "@etcd-ts/proto";
import type { AnyCall, History } from "../checks/v3/history.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Life, SimulatedHost } from "../cluster/simulated-host.ts";
import type { Answer } from "../host/local-calls.ts";
import type { CallSpec, TxnSpec, UnrecordedSpec } from "../models/schedule/step.ts";
import { txnOf } from "./build-request.ts";
import { methods, type Request, requestOf } from "./request-of.ts";
import { readSlowly } from "./slow-read.ts";
import type { WriteDone, WritesWithIds } from "./writes-with-ids.ts";

/** The host that a request is sent to, its index, and the number of the schedule step that sends the request. */
export interface Target {
  readonly host: SimulatedHost;
  readonly index: number;
  readonly step: number;
}

/** Sends the v3 requests of a schedule's steps, and records those that can change or read keys and leases. */
export class Clients {
  readonly #world: Cluster;
  readonly #history: History;
  readonly #named: WritesWithIds;
  /** The highest revision that any client has seen. */
  latest = 1;
  /** The highest revision that the observer (the watch on all keys) has received. No valid compaction exceeds it. */
  observed = 1;
  compacted = 1;
  /** Called when a request has been sent, and again when its response has arrived. */
  onCall: (call: AnyCall) => void = () => {};

  constructor(world: Cluster, history: History, named: WritesWithIds) {
    this.#named = named;
    this.#world = world;
    this.#history = history;
  }

  /** Sends the request of a step. Does nothing while the host is not serving. */
  send(spec: CallSpec, target: Target): void {
    const { life } = target.host;
    if (life?.serving !== true) return;

    if (spec.kind === "defragment" || spec.kind === "ballast")
      return life.clock.enter(() => sendUnrecorded(life, spec));
    if (spec.kind === "slowRead") {
      const complain = (text: string) => this.#world.complain(text);
      return life.clock.enter(() => readSlowly(life.member!, { ...spec, complain }));
    }

    const made = requestOf(spec, this);
    if (made.kind === "compact" && made.request.revision <= this.latest)
      this.compacted = Math.max(this.compacted, made.request.revision);
    this.#call(made, { ...target, life });
  }

  #call({ kind, request }: Request, target: Target & { life: Life }): void {
    const { life } = target;
    const call = {
      kind,
      step: target.step,
      host: target.index,
      life: life.number,
      request,
      calledAt: this.#world.nextSequence(),
      calledMs: this.#world.clock.nowMs(),
      returnedAt: Number.POSITIVE_INFINITY,
      returnedMs: Number.POSITIVE_INFINITY,
      response: undefined,
      error: undefined,
    } as unknown as AnyCall;
    this.#history.calls.push(call);
    this.onCall(call);

    const doneWithId: WriteDone = (response, from) => {
      call.host = from.index;
      call.life = from.life.number;
      this.#done(call, from.life, response);
    };
    if (this.#named.send(call, life, doneWithId)) return;

    const done = (response: Answer<AnyCall["response"]>) => this.#done(call, life, response);
    life.clock.enter(() => start(life, { kind, request } as Request, done));
  }

  #done(call: AnyCall, life: Life, response: Answer<AnyCall["response"]>): void {
    if (life.clock.dead || call.returnedAt !== Number.POSITIVE_INFINITY) return;
    call.returnedAt = this.#world.nextSequence();
    call.returnedMs = this.#world.clock.nowMs();
    if (call.kind === "timeToLive") call.servedMs = life.clock.nowMs();
    if (!response.ok) call.error = response.text;
    else {
      call.response = response.response as never;
      this.latest = Math.max(this.latest, headerOf(call)?.revision ?? 0);
      this.onCall(call);
    }
  }
}

function sendUnrecorded({ calls }: Life, spec: Exclude<UnrecordedSpec, { kind: "slowRead" }>): void {
  if (spec.kind === "defragment") return calls.call(services.Maintenance.Defragment, {}, () => {});

  const key = "never written";
  const compare = {
    key,
    end: "",
    target: CompareTarget.VALUE,
    result: CompareResult.EQUAL,
    number: 0,
    value: " ".repeat(spec.bytes),
  };
  const txn: TxnSpec = {
    kind: "txn",
    compare: [compare],
    success: [{ kind: "delete", key, end: "", prevKv: false }],
    failure: [],
  };
  calls.call(services.KV.Txn, txnOf(txn, 1), () => {});
}

function start(life: Life, { kind, request }: Request, done: (response: Answer<AnyCall["response"]>) => void): void {
  if (kind !== "keepAlive") {
    life.calls.call(methods[kind] as MethodInfo<unknown, never>, request, done);
    return;
  }
  const stream = life.calls.open(services.Lease.LeaseKeepAlive, {
    message: (response) => {
      done({ ok: true, response });
      return true;
    },
    end: (text) => done({ ok: false, code: 2, text }),
  });
  stream.send(request);
}

/** Returns the header of a call's response; undefined without a response. */
export function headerOf(call: AnyCall): ResponseHeader | undefined {
  return call.response?.header;
}
