/**
 * A test fixture with a watch hub on top of a naive history. Its clients record their responses in a short decoded
 * form, which shows the header as its revision and omits fields with default values.
 */
import assert from "node:assert/strict";
import { WatchResponse } from "@etcd-ts/proto";
import { joined } from "../../../../lib/bytes.ts";
import { silentLogger } from "../../../../ports/index.ts";
import { FakeClock, RecordedMetrics } from "../../../../ports/testing/index.ts";
import { eventTypes } from "../../stored-event.ts";
import {
  type WatchAccess,
  WatchHub,
  type WatchHubOptions,
  type WatchRequest,
  type WatchSink,
  type WatchStream,
} from "../index.ts";
import type { PieceSink } from "../outbox.ts";
import { messagesOf } from "../response-writer.ts";
import { type Change, NaiveHistory } from "./naive-history.ts";

/** Parses a change from its short form: `a=1` is a put, and `-a` is a deletion. */
export function changeOf(text: string): Change {
  if (text.startsWith("-")) return { type: eventTypes.delete, key: text.slice(1) };
  const [key = "", value = ""] = text.split("=");
  return { type: eventTypes.put, key, value };
}

/**
 * A test client of one watch stream. Each message or piece that it receives decrements `room`, and at 0 it pauses the
 * stream.
 */
export class WatchClient implements WatchSink {
  readonly stream: WatchStream;
  readonly framed: boolean;
  room = Number.POSITIVE_INFINITY;
  isAborted = false;
  /** Number of bytes still to arrive of the response that is being received in pieces. */
  missingBytes = 0;
  #received: WatchResponse[] = [];

  constructor(
    hub: WatchHub,
    {
      framed,
      access,
      ...more
    }: { framed: boolean; access?: WatchAccess } & Pick<WatchSink, "queueReplay" | "failures">,
  ) {
    this.framed = framed;
    const sink: WatchSink = { send: (message) => this.send(message), ...(framed && { pieces: this.#pieceSink() }) };
    if (framed) sink.sendFramed = (frames) => this.sendFramed(frames);
    if (framed) sink.sendWith = (sizeBytes, encode) => this.sendWith(sizeBytes, encode);
    this.stream = hub.openStream({ ...sink, ...more }, access);
  }

  send(message: Uint8Array): boolean {
    assert.equal(this.missingBytes, 0, "a response inside another");
    this.#received.push(WatchResponse.decode(message));
    return this.#useRoom();
  }

  #pieceSink(): PieceSink {
    const pieces: Uint8Array[] = [];
    return {
      begin: (sizeBytes) => {
        assert.equal(this.missingBytes, 0, "a response inside another");
        this.missingBytes = sizeBytes;
      },
      write: (bytes) => {
        pieces.push(bytes);
        this.missingBytes -= bytes.length;
        return this.missingBytes > 0 ? this.#useRoom() : this.send(joined(pieces.splice(0)));
      },
      done() {},
      abort: () => {
        this.isAborted = true;
        this.stream.close();
      },
    };
  }

  #useRoom(): boolean {
    this.room = Math.max(0, this.room - 1);
    return this.room > 0;
  }

  sendWith(sizeBytes: number, encode: (buffer: Uint8Array, offset: number) => void): boolean {
    const offset = 5;
    const buffer = new Uint8Array(offset + sizeBytes);
    encode(buffer, offset);
    return this.send(buffer.subarray(offset));
  }

  sendFramed(frames: Uint8Array): boolean {
    for (const message of messagesOf(frames)) this.send(message);
    return this.room > 0;
  }

  /** Lets the client accept `room` more messages, and notifies the stream that it is writable. */
  resume(room: number): void {
    this.room = room;
    this.stream.writable();
  }

  create(key: string, options: Partial<Omit<WatchRequest, "key" | "rangeEnd">> & { rangeEnd?: string } = {}): void {
    this.stream.create({
      startRevision: 0,
      progressNotify: false,
      filters: [],
      prevKv: false,
      watchId: 0,
      fragment: false,
      ...options,
      key: new TextEncoder().encode(key),
      rangeEnd: new TextEncoder().encode(options.rangeEnd ?? ""),
    });
  }

  /** Returns the responses that were received since the last call. */
  take(): WatchResponse[] {
    const received = this.#received;
    this.#received = [];
    return received;
  }

  /** Returns the received responses in the short form of `inShort`. */
  seen(): object[] {
    return this.take().map(inShort);
  }
}

/**
 * Returns the non-default fields of a response. Events appear as `2:a=1` or `3:-a`, with any previous value after `<`.
 */
export function inShort(message: WatchResponse): object {
  const { header, events, ...fields } = message;
  const set = Object.fromEntries(
    Object.entries(fields).filter(([, value]) => value !== false && value !== 0 && value !== ""),
  );
  const short = events.map((event) => {
    const text = new TextDecoder();
    const { kv, prevKv, type } = event;
    const key = text.decode(kv!.key);
    const change = type === eventTypes.delete ? `-${key}` : `${key}=${text.decode(kv!.value)}`;
    return `${kv!.modRevision}:${change}${prevKv === undefined ? "" : `<${text.decode(prevKv.value)}`}`;
  });
  return { rev: header?.revision, ...set, ...(short.length > 0 ? { events: short } : {}) };
}

/** A test fixture: a `WatchHub` over a `NaiveHistory`, with a fake clock and recorded metrics. */
export class WatchFixture {
  readonly clock = new FakeClock();
  readonly metrics = new RecordedMetrics();
  readonly history: NaiveHistory;
  readonly hub: WatchHub;
  term = 2;

  constructor({ sliceEvents, ...options }: WatchHubOptions & { sliceEvents?: number } = {}) {
    this.history = new NaiveHistory(sliceEvents === undefined ? {} : { sliceEvents });
    this.hub = new WatchHub({
      history: this.history,
      clock: this.clock,
      log: silentLogger,
      metrics: this.metrics,
      headers: { at: (revision) => ({ clusterId: 1n, memberId: 2n ** 64n - 1n, revision, raftTerm: this.term }) },
      options,
    });
  }

  client(options: { framed?: boolean } & Pick<WatchSink, "queueReplay"> = {}): WatchClient {
    return new WatchClient(this.hub, { framed: true, ...options });
  }

  /** Writes one revision and notifies the hub, without a flush. */
  announce(...changes: string[]): void {
    const written = this.history.write(changes.map(changeOf));
    if (written !== undefined) this.hub.notify(written.revision, written.events);
  }

  /** Writes one revision, notifies the hub and flushes it. */
  write(...changes: string[]): void {
    this.announce(...changes);
    this.hub.flush();
  }
}
