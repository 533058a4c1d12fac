/**
 * Records clients' requests and responses in the order observed, in the format of the simulation's checkers. It uses an
 * independent gRPC library (@grpc/grpc-js), with one connection per run of a member, so that no response is attributed
 * to an earlier run.
 */

import { type MethodInfo, services } from "@etcd-ts/proto";
import * as grpc from "@grpc/grpc-js";
import { type Answer, type AnyCall, type History, methods, type Request, type WatchLog } from "../../sim/index.ts";

/** Prefix of the `Bystander` client's keys, which sorts below every key of the load. */
export const bystanderPrefix = "/bystander/";

/** One run of a member's process, and the connection to it. */
export class Seat {
  readonly name: string;
  readonly host: number;
  readonly life: number;
  /** The `host:port` of the member's client listener. */
  readonly endpoint: string;
  readonly #client: grpc.Client;
  #isClosed = false;

  constructor(member: { name: string; host: number; life: number; endpoint: string }) {
    this.name = member.name;
    this.host = member.host;
    this.life = member.life;
    this.endpoint = member.endpoint;
    this.#client = new grpc.Client(member.endpoint, grpc.credentials.createInsecure(), {
      "grpc.use_local_subchannel_pool": 1,
      "grpc.initial_reconnect_backoff_ms": 20,
      "grpc.max_reconnect_backoff_ms": 200,
    });
  }

  /** Calls a method. A lease keep-alive uses a stream, which is closed after its first response. */
  call<I, O>(method: MethodInfo<I, O>, request: I, timeoutMs: number): Promise<Answer<O>> {
    if (this.#isClosed) return Promise.resolve({ ok: false, code: grpc.status.UNAVAILABLE, text: "that life is over" });
    if (method.kind === "bidi") return this.#callStream(method, request, timeoutMs);
    const [encode, decode] = codecOf(method);
    const options = { deadline: Date.now() + timeoutMs };
    return new Promise((resolve) => {
      this.#client.makeUnaryRequest(method.path, encode, decode, request, options, (error, response) => {
        if (error !== null) resolve({ ok: false, code: error.code, text: error.details });
        else resolve({ ok: true, response: response as O });
      });
    });
  }

  /** Opens a stream. The caller must handle its `error` events. */
  open<I, O>(method: MethodInfo<I, O>, timeoutMs?: number): grpc.ClientDuplexStream<I, O> {
    const options = timeoutMs === undefined ? {} : { deadline: Date.now() + timeoutMs };
    return this.#client.makeBidiStreamRequest(method.path, ...codecOf(method), options);
  }

  #callStream<I, O>(method: MethodInfo<I, O>, request: I, timeoutMs: number): Promise<Answer<O>> {
    const stream = this.open(method, timeoutMs);
    return new Promise((resolve) => {
      stream.once("data", (response: O) => {
        resolve({ ok: true, response });
        stream.cancel();
      });
      stream.on("error", ({ code, details }: grpc.ServiceError) => resolve({ ok: false, code, text: details }));
      stream.on("end", () => resolve({ ok: false, code: grpc.status.UNKNOWN, text: "the stream ended" }));
      stream.write(request);
    });
  }

  /** Closes the connection. Call it when the member's process has exited. */
  close(): void {
    this.#isClosed = true;
    this.#client.close();
  }
}

function codecOf<I, O>(method: MethodInfo<I, O>): [encode: (message: I) => Buffer, decode: (bytes: Buffer) => O] {
  return [(message) => Buffer.from(method.request.encode(message)), (bytes) => method.response.decode(bytes)];
}

/** Sends requests and appends them, with their outcomes, to the history. */
export class Recorder {
  readonly history: History = { calls: [], observer: logOf(-1), watches: [], unrecordedPrefix: bystanderPrefix };
  #sequence = 0;
  /** The highest revision that any client has seen. */
  latest = 1;
  /** The highest revision received by `history.observer`, the watch on all keys. */
  observed = 1;
  /** The highest term seen in any response. */
  term = 0;
  answered = 0;

  nextSequence(): number {
    return ++this.#sequence;
  }

  /** Records a revision that a client has seen. */
  saw(revision: number): void {
    this.latest = Math.max(this.latest, revision);
  }

  /** Sends a request and records its outcome. */
  async send({ kind, request }: Request, { seat, step, timeoutMs }: SendOptions): Promise<AnyCall> {
    const call = {
      kind,
      step,
      host: seat.host,
      life: seat.life,
      request,
      calledAt: this.nextSequence(),
      calledMs: performance.now(),
      returnedAt: Number.POSITIVE_INFINITY,
      returnedMs: Number.POSITIVE_INFINITY,
      response: undefined,
      error: undefined,
    } as unknown as AnyCall;
    this.history.calls.push(call);
    this.#finish(call, await seat.call(methods[kind] as MethodInfo<unknown, never>, request, timeoutMs));
    return call;
  }

  #finish(call: AnyCall, response: Answer<AnyCall["response"]>): void {
    call.returnedAt = this.nextSequence();
    call.returnedMs = performance.now();
    if (!response.ok) {
      call.error = response.text;
      return;
    }
    call.response = response.response as never;
    this.answered++;
    this.saw(response.response?.header?.revision ?? 0);
    this.term = Math.max(this.term, response.response?.header?.raftTerm ?? 0);
  }
}

/** The target member, step number and timeout of a request. */
export interface SendOptions {
  readonly seat: Seat;
  readonly step: number;
  readonly timeoutMs: number;
}

/** Returns an empty log for a watch on all keys. */
export function logOf(step: number): WatchLog {
  return { step, key: "\0", end: "\0", prevKv: true, filters: [], told: [] };
}

/** The method that opens a watch stream. */
export const watchMethod = services.Watch.Watch;
