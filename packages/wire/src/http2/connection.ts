/**
 * An HTTP/2 connection (RFC 9113) over a byte stream: state, output and lifecycle. `inbound.ts` validates incoming
 * frames, and the `ConnectionRole` (a gRPC server or client) interprets the streams.
 *
 * Output is batched in one buffer and sent in one write: after an input chunk has been processed, or otherwise at the
 * end of this or the next event loop turn (see `scheduleFlush`). A server stops reading while the transport is blocked,
 * so a peer that never reads uses bounded memory and is disconnected after `writeStallMs`.
 */
import { HpackDecoder, HpackEncoder } from "../hpack/index.ts";
import { assert, OutputBuffer } from "../lib/index.ts";
import type { ByteListener, ByteStream, WireClock } from "./byte-stream.ts";
import type { ConnectionRole } from "./connection-role.ts";
import { FrameReader } from "./frame-reader.ts";
import { writeGoAway, writePing, writeReset, writeSettings, writeWindowUpdate } from "./frame-writer.ts";
import { clientPreface, connectionLost, ErrorCode, SettingId, streamIdMax } from "./frames.ts";
import { Guard } from "./guard.ts";
import { HeldPong } from "./held-pong.ts";
import { Inbound } from "./inbound.ts";
import type { WireLimits } from "./limits.ts";
import { SendScheduler } from "./send-scheduler.ts";
import { PeerSettings } from "./settings.ts";
import type { Http2Stream } from "./stream.ts";
import { StreamTable } from "./stream-table.ts";
import type { UploadPool } from "./upload-pool.ts";

/**
 * Number of open streams above which the flush is delayed by one event loop turn, to batch responses. In measurements,
 * the delay saves writes with 20 and 64 streams, and adds latency with a single stream.
 */
const fewStreams = 8;

/** Dependencies and limits of an HTTP/2 connection. */
export interface ConnectionOptions {
  readonly stream: ByteStream;
  readonly clock: WireClock;
  readonly limits: WireLimits;
  /** A limit, shared with other connections, on large messages being received at once. */
  readonly uploadPool?: UploadPool | undefined;
}

const initialOutSizeBytes = 4096;
const closeDelayMs = 1000;
const drainPing = new Uint8Array([0x64, 0x72, 0x61, 0x69, 0x6e, 0, 0, 1]);

/** One end of an HTTP/2 connection, client or server. */
export class Http2Connection implements ByteListener {
  readonly borrowsChunks = true;
  readonly role: ConnectionRole;
  readonly limits: WireLimits;
  readonly clock: WireClock;
  readonly transport: ByteStream;
  /** Bytes to be written with the next flush. */
  readonly out = new OutputBuffer(initialOutSizeBytes);
  readonly encoder = new HpackEncoder({ usesHuffman: false });
  readonly decoder: HpackDecoder;
  readonly peerSettings = new PeerSettings();
  readonly scheduler = new SendScheduler(this);
  readonly streams = new StreamTable();
  readonly guard: Guard;
  readonly inbound: Inbound;
  /** Cached clock time, updated on each input chunk and deadline check. */
  nowMs: number;
  /** Whether the transport is applying backpressure. */
  isBlocked = false;
  /** Whether the connection is closed: nothing more is sent or processed. */
  isClosed = false;
  /**
   * Whether new streams are disallowed: this end sent its final GOAWAY, or is a client that received one or ran out of
   * stream IDs.
   */
  isDraining = false;
  #isProcessing = false;
  #isFlushScheduled = false;
  #unfinished: Http2Stream[] = [];
  #nextId = 1;
  #isTransportGone = false;
  readonly #pong = new HeldPong();
  #pongTimer: { cancel(): void } | undefined;
  #pongTimerEndMs = Number.POSITIVE_INFINITY;
  #destroyTimer: { cancel(): void } | undefined;
  readonly #reader: FrameReader;
  readonly #flushAtEndOfTurn: () => void;

  constructor(role: ConnectionRole, options: ConnectionOptions) {
    const { limits, clock, stream } = options;
    this.role = role;
    this.limits = limits;
    this.clock = clock;
    this.transport = stream;
    this.nowMs = clock.nowMs();
    this.decoder = new HpackDecoder({
      tableSizeMax: limits.headerTableSize,
      listSizeMax: limits.headerListSizeMax,
    });
    this.inbound = new Inbound(this, options.uploadPool);
    this.#reader = new FrameReader(this.inbound, { expectsPreface: role.isServer, frameSizeMax: 16384 });
    this.guard = new Guard(this, this.#reader);
    this.#flushAtEndOfTurn = () => {
      this.#isFlushScheduled = false;
      this.flush();
    };
  }

  /** Sends the connection preface and starts reading. */
  start(): void {
    this.#writePreface();
    this.guard.start();
    this.transport.attach(this);
    this.scheduleFlush();
  }

  /** Processes all frames in a chunk, then flushes the resulting output in one write. */
  onBytes(chunk: Uint8Array): void {
    if (this.isClosed) return;
    this.nowMs = this.clock.nowMs();
    this.role.onTraffic(chunk.length, 0);
    this.#isProcessing = true;
    this.#reader.push(chunk);
    this.#isProcessing = false;
    this.guard.onChunk(this.nowMs);
    this.flush();
  }

  /** Resumes output after the transport has drained. */
  onDrain(): void {
    if (!this.isBlocked || this.isClosed) return;
    this.isBlocked = false;
    if (this.transport.bufferedBytes === 0) this.out.reclaim();
    if (this.role.isServer) this.transport.resume();
    this.flush();
  }

  /** Closes the connection when the peer half-closes it. Responses to in-flight requests are dropped. */
  onEnd(): void {
    if (this.isClosed) return;
    this.flush();
    this.transport.end();
    this.#close("the peer closed the connection");
    this.#destroyIn(this.limits.writeStallMs);
  }

  /** Called when the transport has closed. */
  onClose(error?: Error): void {
    this.#isTransportGone = true;
    this.#pongTimer?.cancel();
    this.#destroyTimer?.cancel();
    this.#close(error === undefined ? "the connection was closed" : error.message);
  }

  /** Writes as much queued data into frames as flow control allows, then writes the output buffer to the transport. */
  flush(): void {
    if (this.isClosed) return;
    if (this.#unfinished.length > 0) this.#resetUnfinished();
    if (this.scheduler.hasReady) this.scheduler.pump();
    this.inbound.giveCredit();
    this.writeOut();
  }

  /**
   * Schedules a flush of the output buffer. It normally runs right after this event loop turn. If many streams are
   * open, it runs at the end of the next turn, so that their responses can share the write. Responses are produced
   * while a turn is already ending, so `endOfTurn` means the next turn here.
   */
  scheduleFlush(): void {
    if (this.#isProcessing || this.#isFlushScheduled || this.isClosed) return;
    this.#isFlushScheduled = true;
    if (this.streams.size > fewStreams) this.clock.endOfTurn(this.#flushAtEndOfTurn);
    else this.clock.afterTurn(this.#flushAtEndOfTurn);
  }

  /** Writes the output buffer to the transport, unless the transport is blocked. */
  writeOut(): void {
    const out = this.out;
    if (out.length === 0 || this.isBlocked || this.isClosed) return;
    this.#ackPing(this.#pong.takeFor(out.length, this.nowMs));
    this.role.onTraffic(0, out.length);
    if (this.transport.bufferedBytes === 0) out.reclaim();
    const accepted = this.transport.write(out.view());
    if (this.transport.bufferedBytes === 0) out.reuse();
    else out.release();
    if (!accepted) this.#block();
  }

  /**
   * Delays the ack of a PING that arrived after we sent data. The ack is sent with later output, or alone after a
   * timeout.
   */
  answerPingSoon(payload: Uint8Array): void {
    this.#ackPing(this.#pong.take());
    this.#pong.hold(payload, { nowMs: this.nowMs, streamCount: this.streams.size });
    const leftMs = this.#pong.leftMs(this.nowMs);
    if (this.nowMs + leftMs < this.#pongTimerEndMs) this.#timePong(leftMs);
  }

  /** Arms the single timer for delayed PING acks. It is re-armed if it fires early or a new ack is due sooner. */
  #timePong(delayMs: number): void {
    this.#pongTimer?.cancel();
    this.#pongTimerEndMs = this.clock.nowMs() + delayMs;
    this.#pongTimer = this.clock.setTimer(delayMs, () => {
      this.#pongTimerEndMs = Number.POSITIVE_INFINITY;
      if (this.isClosed) return;
      const leftMs = this.#pong.leftMs(this.clock.nowMs());
      if (leftMs > 0) return this.#timePong(leftMs);
      this.#ackPing(this.#pong.take());
      this.flush();
    });
  }

  #ackPing(payload: Uint8Array | undefined): void {
    if (payload !== undefined) writePing(this.out, { bytes: payload, start: 0, isAck: true });
  }

  /**
   * Records that HEADERS or DATA frames were sent. If `isUseful` is true, it also adds tokens to the `AbuseBudget`, to
   * pay for the WINDOW_UPDATE frames that the peer will send in response.
   */
  hasSent(isUseful: boolean): void {
    this.inbound.pings.hasSent = true;
    if (isUseful) this.inbound.idleFrames.earn(2);
  }

  /** Returns whether `sizeBytes` of data may go into the output buffer as one frame right now. */
  canSend(stream: Http2Stream, sizeBytes: number): boolean {
    return (
      stream.queue === undefined &&
      !this.isBlocked &&
      sizeBytes <= stream.sendWindow &&
      sizeBytes <= this.scheduler.windowBytes &&
      sizeBytes <= this.peerSettings.frameSizeMax
    );
  }

  /** Whether the connection state and the peer's stream limit allow a client to open another stream. */
  get canOpen(): boolean {
    const { isClosed, isDraining, inbound, streams, peerSettings } = this;
    return !isClosed && !isDraining && inbound.hasSettings && streams.size < peerSettings.streamCountMax;
  }

  /** Returns whether this client has ever opened a stream with this ID. Only for client connections. */
  hasOpened(id: number): boolean {
    return (id & 1) === 1 && id < this.#nextId;
  }

  /** Opens a client stream and assigns it the next stream ID. The caller must write the stream's HEADERS frame next. */
  open(stream: Http2Stream): void {
    assert(this.canOpen && !this.role.isServer, "a stream was opened against the rules");
    stream.id = this.#nextId;
    stream.sendWindow = this.peerSettings.initialWindowSize;
    this.#nextId += 2;
    this.streams.add(stream);
    if (this.#nextId < streamIdMax - 2) return;
    this.isDraining = true;
    this.role.onGoAway();
  }

  /** Records that END_STREAM was sent on a stream. */
  finishLocal(stream: Http2Stream): void {
    stream.localClosed = true;
    if (stream.remoteClosed) this.remove(stream);
    else if (this.role.isServer) {
      this.#unfinished.push(stream);
      this.scheduleFlush();
    }
  }

  /** Handles the peer's END_STREAM: removes the stream if the local side is closed too. */
  finishRemote(stream: Http2Stream): void {
    if (stream.localClosed && !stream.isGone) this.remove(stream);
  }

  /** Removes a closed stream and releases its resources. */
  remove(stream: Http2Stream): void {
    stream.isGone = true;
    stream.queue = undefined;
    this.inbound.release(stream, stream.heldBytes);
    this.streams.remove(stream);
    this.inbound.uploads.release(stream);
    if (!this.role.isServer) this.role.onCapacity();
    if (this.isDraining && this.streams.size === 0) this.#endDrained();
  }

  /** Sends RST_STREAM, removes the stream and calls its `onReset`. */
  reset(stream: Http2Stream, code: number): void {
    if (stream.isGone) return;
    writeReset(this.out, stream.id, code);
    this.inbound.rememberReset(stream.id);
    this.remove(stream);
    stream.onReset(code);
    this.scheduleFlush();
  }

  /** Handles a connection error: sends GOAWAY with the code, then closes. */
  fail(code: number, debug: string): undefined {
    if (this.isClosed) return;
    writeGoAway(this.out, { lastId: this.inbound.lastId, code, debug });
    this.isBlocked = false;
    this.writeOut();
    this.transport.end();
    this.#close(debug);
    this.#destroyIn(closeDelayMs);
  }

  /** Closes the connection immediately, without GOAWAY. */
  destroy(reason: string): void {
    this.transport.destroy(new Error(reason));
    this.#close(reason);
  }

  /**
   * Starts a graceful shutdown, which closes the connection after its last stream. GOAWAY is sent twice, so that no
   * in-flight request is lost.
   */
  drain(): void {
    if (this.isClosed || this.inbound.isDrainAnnounced) return;
    this.inbound.isDrainAnnounced = true;
    writeGoAway(this.out, { lastId: streamIdMax, code: ErrorCode.noError, debug: "graceful_stop" });
    writePing(this.out, { bytes: drainPing, start: 0, isAck: false });
    this.scheduleFlush();
  }

  /**
   * Sends the final GOAWAY of a graceful shutdown. Called when the peer has acked the PING that followed the first
   * GOAWAY.
   */
  finishDrain(): undefined {
    if (this.isDraining || !this.inbound.isDrainAnnounced) return;
    this.isDraining = true;
    writeGoAway(this.out, { lastId: this.inbound.lastId, code: ErrorCode.noError, debug: "" });
    if (this.streams.size === 0) this.#endDrained();
    else this.scheduleFlush();
  }

  /**
   * Handles a GOAWAY that a client has received. Streams with an ID above `lastId` fail with REFUSED_STREAM; the others
   * continue.
   */
  acceptGoAway(lastId: number): void {
    this.isDraining = true;
    for (const stream of this.streams.all()) {
      if (stream.id <= lastId || stream.isGone) continue;
      this.remove(stream);
      stream.onReset(ErrorCode.refusedStream);
    }
    this.role.onGoAway();
    if (this.streams.size === 0) this.#endDrained();
  }

  #writePreface(): void {
    const { limits, out } = this;
    if (!this.role.isServer) {
      const at = out.reserve(clientPreface.length);
      for (let index = 0; index < clientPreface.length; index++) {
        out.bytes[at + index] = clientPreface.charCodeAt(index);
      }
    }
    writeSettings(out, [
      this.role.isServer ? [SettingId.maxConcurrentStreams, limits.streamCountMax] : [SettingId.enablePush, 0],
      [SettingId.headerTableSize, limits.headerTableSize],
      [SettingId.initialWindowSize, limits.streamWindowSize],
      [SettingId.maxHeaderListSize, limits.headerListSizeMax],
    ]);
    const increment = this.inbound.window.open(limits.connectionWindowSize);
    if (increment > 0) writeWindowUpdate(out, 0, increment);
  }

  #block(): void {
    this.isBlocked = true;
    if (this.role.isServer) this.transport.pause();
    this.guard.onBlocked();
  }

  /** Resets, with NO_ERROR, streams whose response completed before their request, so that the peer stops sending. */
  #resetUnfinished(): void {
    const streams = this.#unfinished;
    this.#unfinished = [];
    for (const stream of streams) {
      if (stream.isGone) continue;
      writeReset(this.out, stream.id, ErrorCode.noError);
      this.inbound.rememberReset(stream.id);
      this.remove(stream);
    }
  }

  #endDrained(): void {
    if (this.isClosed) return;
    this.isBlocked = false;
    this.writeOut();
    this.transport.end();
    this.#close("drained");
    this.#destroyIn(closeDelayMs);
  }

  /** Destroys the transport after a delay. Otherwise a peer that never reads would keep it open forever. */
  #destroyIn(delayMs: number): void {
    if (this.#isTransportGone || delayMs === Number.POSITIVE_INFINITY) return;
    this.#destroyTimer = this.clock.setTimer(delayMs, () => this.transport.destroy());
  }

  #close(reason: string): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#reader.stop();
    this.guard.stop();
    const streams = this.streams.all();
    for (const stream of streams) this.streams.remove(stream);
    for (const stream of streams) {
      stream.isGone = true;
      stream.queue = undefined;
    }
    // Call the `ConnectionRole` first, because it sets the error message that the streams report.
    this.role.onClosed(reason);
    for (const stream of streams) stream.onReset(connectionLost);
  }
}
