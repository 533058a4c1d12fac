/**
 * Sends Raft messages to a peer while no stream is open, with one POST request per message and a few requests at a
 * time. At most one heartbeat is in flight, and only the newest further heartbeat is queued. Heartbeats to an
 * unresponsive peer therefore use one connection and do not delay other messages.
 *
 * Bounds: at most `queuedMax` messages are queued; further ones are rejected.
 */
import { raftpb } from "@etcd-ts/proto";
import { type Message, MessageType } from "@etcd-ts/raft";
import { messageOf } from "../lib/as-error.ts";
import type { PeerConnector, PeerIdentity } from "../ports/index.ts";
import { requestHeaders, textOf } from "./peer-headers.ts";
import type { UrlPicker } from "./url-picker.ts";

const parallelMax = 4;
const queuedMax = 64;
const responseTimeoutMs = 5_000;

/** Dependencies of the pipeline, and the peer that it posts to. */
export interface PipelineParts {
  readonly self: PeerIdentity;
  readonly connector: PeerConnector;
  readonly urls: UrlPicker;
}

/** Receives the outcome of each posted message. */
export interface PipelineEvents {
  onSent(bytes: number): void;
  onFailed(message: Message, reason: string): void;
}

export class Pipeline {
  readonly #parts: PipelineParts;
  readonly #events: PipelineEvents;
  readonly #queue: Message[] = [];
  #waitingHeartbeat: Message | undefined;
  /** Whether a heartbeat is in the queue or in flight. */
  #hasHeartbeat = false;
  #inFlight = 0;
  #stopped = false;

  constructor(parts: PipelineParts, events: PipelineEvents) {
    this.#parts = parts;
    this.#events = events;
  }

  /** Queues a message. Returns false if the queue is full. */
  push(message: Message): boolean {
    const isHeartbeat = message.type === MessageType.heartbeat;
    if (isHeartbeat && this.#hasHeartbeat) {
      this.#waitingHeartbeat = message;
      return true;
    }
    if (this.#queue.length >= queuedMax) return false;
    this.#hasHeartbeat ||= isHeartbeat;
    this.#queue.push(message);
    this.#next();
    return true;
  }

  stop(): void {
    this.#stopped = true;
    this.#queue.length = 0;
  }

  #next(): void {
    while (this.#inFlight < parallelMax && this.#queue.length > 0) {
      this.#inFlight++;
      void this.#post(this.#queue.shift()!);
    }
  }

  async #post(message: Message): Promise<void> {
    const problem = await this.#tryPost(message);
    this.#inFlight--;
    if (this.#stopped) return;
    if (message.type === MessageType.heartbeat) {
      this.#hasHeartbeat = this.#waitingHeartbeat !== undefined;
      if (this.#waitingHeartbeat !== undefined) this.#queue.push(this.#waitingHeartbeat);
      this.#waitingHeartbeat = undefined;
    }
    if (problem !== undefined) this.#events.onFailed(message, problem);
    this.#next();
  }

  async #tryPost(message: Message): Promise<string | undefined> {
    const { self, connector, urls } = this.#parts;
    const url = urls.current;
    if (url === undefined) return "no address";
    const body = raftpb.Message.encode(message);
    const headers = { ...requestHeaders(self), "Content-Type": "application/protobuf" };
    try {
      const response = await connector.request(url, {
        method: "POST",
        path: "/raft",
        headers,
        body,
        timeoutMs: responseTimeoutMs,
      });
      if (response.status === 204) {
        this.#events.onSent(body.length);
        return undefined;
      }
      urls.failed(url);
      return `rejected with status ${response.status}: ${textOf(response)}`;
    } catch (error) {
      urls.failed(url);
      return messageOf(error);
    }
  }
}
