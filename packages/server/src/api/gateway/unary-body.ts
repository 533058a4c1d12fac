/**
 * Makes a unary call for the gateway. A response that the handler writes in pieces is converted and sent piece by
 * piece, with backpressure, so a large range neither blocks the event loop nor is buffered whole. The conversion runs
 * inside the handler's time slice, so the scheduler accounts for its cost.
 */
import type { MethodInfo } from "@etcd-ts/proto";
import type { ReplyPieces } from "@etcd-ts/wire";
import type { HttpResponse } from "../../ports/index.ts";
import type { Caller, LocalCalls } from "../v3/index.ts";
import { JsonTranscoder } from "./json-transcoder.ts";
import { type BytesForm, jsonPieces } from "./json-writer.ts";

const queuedBytesMax = 64 * 1024;

/** The parameters of `unaryBody`: the call to make, and the JSON encoding of the bytes fields in its response. */
export interface UnaryJsonCall {
  readonly calls: LocalCalls;
  readonly caller: Caller;
  readonly request: unknown;
  readonly form: BytesForm;
}

/**
 * Makes a unary call, and resolves to its JSON body once the response starts. If the call fails before that, the
 * promise rejects; if it fails later, iterating over the body throws.
 */
export function unaryBody(
  method: MethodInfo<unknown, unknown>,
  { calls, caller, request, form }: UnaryJsonCall,
): Promise<HttpResponse["body"]> {
  return new Promise((resolve, reject) => {
    let stream: JsonStream | undefined;
    const receivePieces = (sizeBytes: number) => {
      stream = new JsonStream(new JsonTranscoder(method.response, { sizeBytes, form }));
      resolve(stream.body());
      return stream;
    };
    calls
      .call(method, request, { ...caller, receivePieces })
      .then((response) => {
        if (stream === undefined) resolve(wholeOrPieces(jsonPieces(method.response, response, form)));
        else stream.end();
      })
      .catch((error: unknown) => {
        if (stream === undefined) reject(error);
        else stream.end(caller.signal.aborted ? {} : { error });
      });
  });
}

/**
 * Returns a response body for the pieces. A single piece is returned as one buffer, which is sent with its length;
 * several are returned as a stream.
 */
function wholeOrPieces(pieces: Generator<Uint8Array, void, undefined>): HttpResponse["body"] {
  const first = pieces.next();
  const second = pieces.next();
  if (first.done === true) return "";
  if (second.done === true) return first.value;

  return (async function* () {
    yield first.value;
    yield second.value;
    yield* pieces;
  })();
}

/** The queue between a handler that writes pieces and the HTTP server that pulls JSON. */
class JsonStream implements Pick<ReplyPieces, "write" | "onWritable"> {
  readonly #transcoder: JsonTranscoder;
  readonly #queue: Uint8Array[] = [];
  #queuedBytes = 0;
  #outcome: { readonly error?: unknown } | undefined;
  #onWritable = () => {};
  #onReadable = () => {};

  constructor(transcoder: JsonTranscoder) {
    this.#transcoder = transcoder;
  }

  write(bytes: Uint8Array): boolean {
    const json = this.#transcoder.push(bytes);
    this.#queue.push(json);
    this.#queuedBytes += json.length;
    this.#onReadable();
    return this.#queuedBytes < queuedBytesMax;
  }

  onWritable(run: () => void): void {
    this.#onWritable = run;
  }

  end(outcome: { readonly error?: unknown } = {}): void {
    this.#outcome = outcome;
    this.#onReadable();
  }

  async *body(): AsyncGenerator<Uint8Array, void, undefined> {
    while (this.#queue.length > 0 || this.#outcome === undefined) {
      const json = this.#queue.shift();
      if (json === undefined) await this.#readable();
      else yield json;
      this.#queuedBytes -= json?.length ?? 0;
      if (json !== undefined && this.#queue.length === 0) this.#wake();
    }
    if ("error" in this.#outcome) throw this.#outcome.error;
  }

  #readable(): Promise<void> {
    return new Promise((resolve) => {
      this.#onReadable = resolve;
    });
  }

  #wake(): void {
    const run = this.#onWritable;
    this.#onWritable = () => {};
    run();
  }
}
