/**
 * Wrappers that present a v3 call to `Admission` as a `ClientRequest`, and report its result when the handler responds.
 */
import { grpcCodes, type RequestKind } from "@etcd-ts/proto";
import type {
  EncodeMessage,
  GrpcStatus,
  Metadata,
  ReplyPieces,
  ServerCall,
  StreamCall,
  UnaryCall,
} from "@etcd-ts/wire";
import type { Admission, Client, ClientRequest, RequestRecorder, RequestResult } from "../../member/index.ts";
import type { MaybeThreaded, RemoteKvs } from "../../ports/index.ts";
import type { CallPeer } from "./caller.ts";
import { statusOfRefusal } from "./fail-call.ts";

/** The `Admission` that receives the results of calls, and the function that identifies a call's client. */
export interface AdmittedCallParts {
  readonly admission: Pick<Admission, "finish" | "reportLateBytes">;
  clientOf(call: ServerCall): Client;
}

const canceled: RequestResult = { code: grpcCodes.canceled, message: "context canceled", responseBytes: 0 };

/**
 * Base class of `AdmittedUnary` and `AdmittedStream`. It presents a call to `Admission` as a `ClientRequest`, and
 * reports its result.
 */
abstract class AdmittedCall<Call extends ServerCall> implements ServerCall, ClientRequest {
  readonly kind: RequestKind;
  protected readonly call: Call;
  readonly #parts: AdmittedCallParts;
  #client: Client | undefined = undefined;
  #isFinished = false;

  constructor(call: Call, kind: RequestKind, parts: AdmittedCallParts) {
    this.call = call;
    this.kind = kind;
    this.#parts = parts;
  }

  abstract readonly message: Uint8Array | undefined;

  abstract onCancel(run: () => void): void;

  /**
   * The client that made the call. It is identified on first access, which is after the call gate has resolved the
   * call's token.
   */
  get client(): Client {
    this.#client ??= this.#parts.clientOf(this.call);
    return this.#client;
  }

  get api(): "grpc" | "json" {
    return this.peer.gateway === undefined ? "grpc" : "json";
  }

  get isNested(): boolean {
    return this.peer.isNested === true;
  }

  get outerMethod(): string | undefined {
    return this.peer.outerMethod;
  }

  get http(): undefined {
    return undefined;
  }

  get method(): string {
    return this.call.path;
  }

  get path(): string {
    return this.call.path;
  }

  get metadata(): Metadata {
    return this.call.metadata;
  }

  get peer(): CallPeer {
    return this.call.peer;
  }

  get deadlineMs(): number | undefined {
    return this.call.deadlineMs;
  }

  get cancelled(): boolean {
    return this.call.cancelled;
  }

  /**
   * Like `onCancel`, but does not report the call as cancelled: a write that continues is reported with its real
   * result.
   */
  onCancelUnreported(run: () => void): void {
    this.call.onCancel(run);
  }

  /** Reports the response size separately, if the call was reported as finished before its size was known. */
  protected reportIfLate(responseBytes: number): void {
    if (this.#isFinished) this.#parts.admission.reportLateBytes(this, responseBytes);
  }

  protected finish(result: RequestResult): ReturnType<RequestRecorder> {
    if (this.#isFinished) return undefined;
    this.#isFinished = true;
    return this.#parts.admission.finish(this, result);
  }
}

/** A unary call whose response is reported to the observers. */
export class AdmittedUnary extends AdmittedCall<UnaryCall & MaybeThreaded> implements UnaryCall, MaybeThreaded {
  /** Keeps the hidden class alive: see "A warm member stays warm" in ADR 0017. */
  static readonly specimen = new AdmittedUnary({} as never, "read", {} as never);
  get remoteKvs(): RemoteKvs | undefined {
    return this.call.remoteKvs;
  }

  get message(): Uint8Array {
    return this.call.message;
  }

  get observedAs(): string | undefined {
    return this.call.observedAs;
  }

  set observedAs(label: string | undefined) {
    this.call.observedAs = label;
  }

  onCancel(run: () => void): void {
    this.call.onCancel(() => {
      void this.finish(canceled);
      run();
    });
  }

  reply(response: Uint8Array, trailers?: Metadata): void {
    const recorded = this.#succeed(response.length, response);
    if (recorded === undefined) return this.call.reply(response, trailers);
    void recorded.then((refusal) =>
      refusal === undefined ? this.call.reply(response, trailers) : this.call.fail(statusOfRefusal(refusal)),
    );
  }

  /**
   * Reports a write as successful before its long response is sent, because the client may cancel that response. Then
   * calls `proceed`: without an argument if the write may be acknowledged, or with the status with which the call must
   * fail.
   */
  reportWrite(summary: Uint8Array, proceed: (refusal?: GrpcStatus) => void): void {
    const recorded = this.#succeed(summary.length, summary);
    if (recorded === undefined) proceed();
    else void recorded.then((refusal) => proceed(refusal && statusOfRefusal(refusal)));
  }

  replyWith(sizeBytes: number, encode: EncodeMessage): void {
    void this.#succeed(sizeBytes, undefined);
    this.call.replyWith(sizeBytes, encode);
  }

  replyInPieces(sizeBytes: number): ReplyPieces {
    this.reportIfLate(sizeBytes);
    void this.#succeed(sizeBytes, undefined);
    return this.call.replyInPieces(sizeBytes);
  }

  fail(status: GrpcStatus): void {
    void this.finish({ code: status.code, message: status.message, responseBytes: 0 });
    this.call.fail(status);
  }

  #succeed(responseBytes: number, response: Uint8Array | undefined): ReturnType<RequestRecorder> {
    return this.finish({ code: grpcCodes.ok, message: "", responseBytes, response });
  }
}

/** A streaming call whose end is reported to the observers. */
export class AdmittedStream extends AdmittedCall<StreamCall> implements StreamCall {
  message: Uint8Array | undefined = undefined;
  #sentBytes = 0;

  onCancel(run: () => void): void {
    this.call.onCancel(() => {
      void this.finish({ ...canceled, responseBytes: this.#sentBytes });
      run();
    });
  }

  end(status?: GrpcStatus): void {
    void this.finish({
      code: status?.code ?? grpcCodes.ok,
      message: status?.message ?? "",
      responseBytes: this.#sentBytes,
    });
    this.call.end(status);
  }

  send(message: Uint8Array): boolean {
    this.#sentBytes += message.length;
    return this.call.send(message);
  }

  sendWith(sizeBytes: number, encode: EncodeMessage): boolean {
    this.#sentBytes += sizeBytes;
    return this.call.sendWith(sizeBytes, encode);
  }

  sendFramed(frames: Uint8Array, count: number): boolean {
    this.#sentBytes += frames.length;
    return this.call.sendFramed(frames, count);
  }

  beginMessage(sizeBytes: number): void {
    this.call.beginMessage(sizeBytes);
  }

  sendPiece(bytes: Uint8Array): boolean {
    this.#sentBytes += bytes.length;
    return this.call.sendPiece(bytes);
  }

  onMessage(run: (message: Uint8Array) => void): void {
    if (this.kind !== "read") return this.call.onMessage(run);
    this.call.onMessage((message) => {
      this.message ??= message;
      run(message);
    });
  }

  onHalfClose(run: () => void): void {
    this.call.onHalfClose(run);
  }

  sendHeaders(metadata?: Metadata): void {
    this.call.sendHeaders(metadata);
  }

  onWritable(run: () => void): void {
    this.call.onWritable(run);
  }

  limitUnread(): void {
    this.call.limitUnread();
  }

  limitStalls(): void {
    this.call.limitStalls();
  }

  pauseReading(): void {
    this.call.pauseReading();
  }

  resumeReading(): void {
    this.call.resumeReading();
  }
}
