/**
 * Requests from one server to another, sent as messages in the journal, because servers need not be able to reach each
 * other. A request and its response cost one commit each, shared with everything else in their batches. The format,
 * with big-endian integers:
 *
 *   | 8 bytes to | 8 bytes from | 8 bytes request ID | 2 bytes status, 0 for a request | 1 byte length | method and path | body |
 *
 * Bounds: at most `pendingMax` requests wait, each for at most `timeoutMs` unless its sender extends that.
 */
import { decodeText, encodeText } from "@etcd-ts/proto";
import type { Clock, PeerRequest, PeerResponse, Random, Timer } from "../../ports/index.ts";

const pendingMax = 100_000;
const headerBytes = 27;
/** The recipient ID that addresses an announcement to all servers. */
const everybody = 0n;

/** The role of a message to one server. */
export type MessageRole = "request" | "response";

/** Dependencies of `Mailbox`, and the handlers of incoming messages. */
export interface MailboxParts {
  readonly memberId: bigint;
  readonly clock: Clock;
  readonly random: Random;
  readonly timeoutMs: number;
  /** Appends a message to the journal. Returns false if it was dropped. An announcement has no role. */
  send(data: Uint8Array, role: MessageRole | undefined): boolean;
  /** Handles a request from another server. The headers of the response are not sent. */
  onRequest(request: PeerRequest): Promise<PeerResponse>;
  onAnnouncement(from: bigint, body: Uint8Array): void;
}

interface Letter {
  readonly to: bigint;
  readonly id: bigint;
  readonly status: number;
  /** The request's method and path, separated by a space; empty in responses and announcements. */
  readonly line: string;
  readonly body: Uint8Array;
}

interface Pending {
  timer: Timer;
  settle(outcome: PeerResponse | Error): void;
}

/** Sends requests and announcements through the journal, and dispatches those for this server. */
export class Mailbox {
  readonly #parts: MailboxParts;
  readonly #pending = new Map<bigint, Pending>();
  #nextId: bigint;

  constructor(parts: MailboxParts) {
    this.#parts = parts;
    this.#nextId = parts.random.uint64() >> 1n;
  }

  /** Whether a request of this server has no response yet. */
  get awaitsResponse(): boolean {
    return this.#pending.size > 0;
  }

  /**
   * Resolves with the response of a server, whatever its status. Rejects if none arrives in time. The timeout restarts
   * while `isAwaited` returns true.
   */
  request(to: bigint, { method, path, body }: PeerRequest, isAwaited?: () => boolean): Promise<PeerResponse> {
    const { clock, timeoutMs } = this.#parts;
    const id = this.#nextId++;
    return new Promise((resolve, reject) => {
      if (this.#pending.size >= pendingMax || !this.#send({ to, id, status: 0, line: `${method} ${path}`, body })) {
        return reject(new Error("too many requests are waiting for the journal"));
      }

      const onTimeout = (): void => {
        if (isAwaited?.()) pending.timer = clock.setTimer(timeoutMs, onTimeout);
        else this.#settle(id, new Error("the server did not respond in time"));
      };
      const settle = (outcome: PeerResponse | Error) => (outcome instanceof Error ? reject(outcome) : resolve(outcome));
      const pending = { timer: clock.setTimer(timeoutMs, onTimeout), settle };
      this.#pending.set(id, pending);
    });
  }

  /** Sends a message to all servers. It may be lost. */
  announce(body: Uint8Array): void {
    this.#send({ to: everybody, id: 0n, status: 0, line: "", body });
  }

  /** Rejects all requests that are waiting for a response. */
  failAll(reason: string): void {
    for (const id of [...this.#pending.keys()]) this.#settle(id, new Error(reason));
  }

  /** Handles a message from the journal. A message that is addressed to another server is ignored. */
  receive(data: Uint8Array): void {
    const { memberId, onRequest, onAnnouncement } = this.#parts;
    const view = new DataView(data.buffer, data.byteOffset, data.length);
    const to = view.getBigUint64(0);
    if (to !== memberId && to !== everybody) return;

    const from = view.getBigUint64(8);
    const id = view.getBigUint64(16);
    const status = view.getUint16(24);
    const bodyAt = headerBytes + view.getUint8(26);
    const body = data.subarray(bodyAt);
    if (to === everybody) return onAnnouncement(from, body);
    if (status !== 0) return this.#settle(id, { status, headers: {}, body });

    const [method, path = ""] = decodeText(data.subarray(headerBytes, bodyAt)).split(" ");
    void onRequest({ method: method as PeerRequest["method"], path, body })
      .catch((error: Error) => ({ status: 500, body: encodeText(error.message) }))
      .then((response) => this.#send({ to: from, id, line: "", status: response.status, body: response.body }));
  }

  #settle(id: bigint, outcome: PeerResponse | Error): void {
    const pending = this.#pending.get(id);
    this.#pending.delete(id);
    pending?.timer.cancel();
    pending?.settle(outcome);
  }

  #send({ to, id, status, line, body }: Letter): boolean {
    const name = encodeText(line);
    const data = new Uint8Array(headerBytes + name.length + body.length);
    const view = new DataView(data.buffer);
    view.setBigUint64(0, to);
    view.setBigUint64(8, this.#parts.memberId);
    view.setBigUint64(16, id);
    view.setUint16(24, status);
    view.setUint8(26, name.length);
    data.set(name, headerBytes);
    data.set(body, headerBytes + name.length);

    const role = status === 0 ? "request" : "response";
    return this.#parts.send(data, to === everybody ? undefined : role);
  }
}
