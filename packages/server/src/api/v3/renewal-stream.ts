/**
 * One LeaseKeepAlive stream. Renewals start as they arrive, and responses are sent in request order. A half-close ends
 * the call only after the last response, because some clients (Python's etcd3) send a request and the half-close in one
 * packet. Reading pauses while `renewalsMax` renewals are pending.
 */
import { LeaseKeepAliveResponse, type ResponseHeader } from "@etcd-ts/proto";
import type { StreamCall } from "@etcd-ts/wire";
import { statusOf } from "./fail-call.ts";

/** Maximum number of pending renewals per stream. */
export const renewalsMax = 1000;

/** The member operations that a keep-alive stream uses. */
export interface RenewalParts {
  /**
   * Renews a lease. Resolves to its TTL in seconds, 0 if it does not exist, or the error that prevented the renewal.
   */
  renew(id: bigint): Promise<number | Error>;
  header(): ResponseHeader;
}

/** Handles the requests of one LeaseKeepAlive stream. */
export class RenewalStream {
  readonly #call: StreamCall;
  readonly #parts: RenewalParts;
  #waiting = 0;
  #full = false;
  #over = false;
  #last: Promise<void> = Promise.resolve();

  constructor(call: StreamCall, parts: RenewalParts) {
    this.#call = call;
    this.#parts = parts;
    call.onWritable(() => this.#hasRoom());
  }

  /** Renews a lease and responds in request order. The first failure ends the call. */
  onRequest({ id }: { readonly id: bigint }): void {
    const renewed = this.#parts.renew(id).catch((error: Error) => error);
    this.#waiting++;
    this.#updateFlowControl();
    this.#last = this.#last.then(async () => this.#respond(id, await renewed));
  }

  /** Ends the call once all pending responses are sent. */
  onHalfClose(): void {
    this.#last = this.#last.then(() => this.#end());
  }

  /** Discards pending responses, because the client has cancelled. */
  onCancel(): void {
    this.#over = true;
  }

  #respond(id: bigint, ttl: number | Error): void {
    this.#waiting--;
    if (this.#over) return;
    if (typeof ttl !== "number") return this.#end(ttl);
    this.#full = !this.#call.send(LeaseKeepAliveResponse.encode({ header: this.#parts.header(), id, ttl }));
    this.#updateFlowControl();
  }

  #end(error?: Error): void {
    if (this.#over) return;
    this.#over = true;
    this.#call.end(error && statusOf(error));
  }

  #hasRoom(): void {
    this.#full = false;
    this.#updateFlowControl();
  }

  #updateFlowControl(): void {
    if (this.#full || this.#waiting >= renewalsMax) this.#call.pauseReading();
    else this.#call.resumeReading();
  }
}
