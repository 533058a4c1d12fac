/** The main thread's proxy for a non-gRPC HTTP/2 request that an I/O thread serves. */
import { GrpcCode, type HttpExchange, type HttpHead, type OutgoingField, type PeerInfo } from "@etcd-ts/wire";
import { kept } from "../channel/payloads.ts";
import type { ToMain, ToThread } from "../protocol.ts";
import { RemoteRequest, type RequestOwner } from "./remote-request.ts";

const noBytes = new Uint8Array(0);

/** An HTTP request with its body, or its first messages. `RemoteExchange` retains `body` without copying it. */
export interface ExchangeRequest {
  readonly id: number;
  readonly peer: PeerInfo;
  readonly head: HttpHead;
  readonly body: Uint8Array | "too large";
  readonly hasMore: boolean;
}

/** The main thread's proxy for a non-gRPC HTTP/2 request whose connection is on an I/O thread. */
export class RemoteExchange extends RemoteRequest implements HttpExchange {
  readonly head: HttpHead;
  readonly body: Uint8Array | "too large";
  readonly read: HttpExchange["read"];
  hasHead = false;
  #reader: ((messages: Uint8Array | undefined) => void) | undefined;

  constructor(owner: RequestOwner, request: ExchangeRequest) {
    super(owner, request);
    this.head = request.head;
    this.body = request.body;
    this.read = request.hasMore ? () => this.#read() : undefined;
  }

  onStreamRecord(record: ToMain<"stream">): void {
    this.#reader?.(record.kind === "message" ? kept(record.payload) : undefined);
  }

  #read(): Promise<Uint8Array | undefined> {
    return new Promise((resolve) => {
      this.#reader = resolve;
      if (this.isOver) resolve(undefined);
      else this.post({ scope: "exchange", kind: "read", id: this.id });
    });
  }

  /** Cancels the exchange, and wakes a handler that is blocked by backpressure, so that it notices the cancellation. */
  override cancel(code: number): void {
    super.cancel(code);
    this.wakeWriter();
    this.#reader?.(undefined);
  }

  begin(status: number, outgoing: readonly OutgoingField[], isWhole: boolean): void {
    if (this.hasHead) return;
    this.hasHead = true;

    const fields = outgoing.map(({ field }) => [field.name, field.value] as const);
    this.post({ scope: "exchange", kind: "begin", id: this.id, status, fields, isWhole });
    if (isWhole) this.close(GrpcCode.ok);
  }

  write(bytes: Uint8Array): boolean {
    if (this.isOver) return false;

    this.post({ scope: "exchange", kind: "write", id: this.id, payload: bytes });
    return this.spend(bytes.length);
  }

  end(bytes: Uint8Array = noBytes): void {
    this.#endWith({ scope: "exchange", kind: "end", id: this.id, payload: bytes });
  }

  abort(): void {
    this.#endWith({ scope: "exchange", kind: "abort", id: this.id });
  }

  refuse(): void {
    this.#endWith({ scope: "exchange", kind: "refuse", id: this.id });
  }

  #endWith(record: ToThread<"exchange">): void {
    if (this.isOver) return;

    this.post(record);
    this.close(GrpcCode.ok);
  }
}
