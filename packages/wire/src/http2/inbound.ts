/**
 * Validates incoming frames (RFC 9113 sections 5 and 6) and dispatches them to streams. A violation is a stream or
 * connection error, as the RFC specifies. Frames that do no useful work are rate-limited, and so are early stream
 * resets by either end (the Rapid Reset attack of 2023 and MadeYouReset of 2025).
 *
 * Methods that end a stream or the connection return `undefined` instead of `void`, so that a frame handler can exit
 * with `return this.abort(stream, code)`.
 */
import type { HeaderBlock, HpackDecoder } from "../hpack/index.ts";
import { copyOf } from "../lib/index.ts";
import { AbuseBudget } from "./abuse-budget.ts";
import type { ConnectionRole } from "./connection-role.ts";
import type { FrameSink } from "./frame-reader.ts";
import { writePing, writeReset, writeSettings, writeSettingsAck, writeWindowUpdate } from "./frame-writer.ts";
import { ErrorCode, Flag, FrameType, initialWindowSizeBytes, SettingId, streamIdMax, windowSizeMax } from "./frames.ts";
import { HeaderAssembly } from "./header-assembly.ts";
import { PingPolicy } from "./ping-policy.ts";
import { ReceiveWindow } from "./receive-window.ts";
import { RecentIds } from "./recent-ids.ts";
import type { SendScheduler } from "./send-scheduler.ts";
import type { Http2Stream, StreamConnection } from "./stream.ts";
import type { StreamTable } from "./stream-table.ts";
import type { UploadPool } from "./upload-pool.ts";
import { throttledWindowSize, UploadThrottle } from "./upload-throttle.ts";

/**
 * Number of `AbuseBudget` tokens that each kind of frame costs when it does no useful work. An unknown frame costs 1.
 */
const cost = {
  settings: 20,
  ping: 5,
  expectedPing: 1,
  emptyData: 10,
  trailers: 1,
  refused: 20,
  goneStream: 1,
  windowUpdate: 1,
} as const;

/**
 * Number of rate limit tokens that a stream reset costs. `answered`: a reset after the response headers is free,
 * because our response rate already limits it. `asked`: a reset before the response headers is usually a legitimate
 * timeout or cancellation, but if it were free, a client could repeat it indefinitely. `useless`: a reset before any
 * request data, or for a protocol violation, has no legitimate use.
 */
const resetCost = { answered: 0, asked: 1, useless: 5 } as const;

/** The parts of a connection that incoming frames act on. */
export interface ReceivingConnection extends StreamConnection {
  readonly role: ConnectionRole;
  readonly decoder: HpackDecoder;
  readonly scheduler: SendScheduler;
  readonly streams: StreamTable;
  readonly isClosed: boolean;
  readonly isDraining: boolean;
  hasOpened(id: number): boolean;
  finishRemote(stream: Http2Stream): void;
  remove(stream: Http2Stream): void;
  finishDrain(): undefined;
  answerPingSoon(payload: Uint8Array): void;
  acceptGoAway(lastId: number): void;
  fail(code: number, debug: string): undefined;
}

/** The receiving side of a connection: validates each frame and dispatches it. */
export class Inbound implements FrameSink {
  /** Highest stream ID that the peer has opened. */
  lastId = 0;
  /** Whether the peer's first SETTINGS arrived. */
  hasSettings = false;
  /** Whether the first GOAWAY of a graceful shutdown was sent. */
  isDrainAnnounced = false;
  /** Number of frames received so far. */
  frameCount = 0;
  readonly window: ReceiveWindow;
  readonly uploads: UploadThrottle;
  readonly pings: PingPolicy;
  readonly idleFrames: AbuseBudget;
  /**
   * Maximum number of bytes that a stream may receive before they are credited by a WINDOW_UPDATE. It is at least the
   * default window size, which a peer may use until it receives our SETTINGS.
   */
  readonly #streamBytesMax: number;
  readonly #resets: AbuseBudget;
  readonly #connection: ReceivingConnection;
  readonly #recentResets = new RecentIds();
  #assembly: HeaderAssembly | undefined;
  #heldBytes = 0;

  constructor(connection: ReceivingConnection, pool: UploadPool | undefined) {
    const { limits, nowMs } = connection;
    this.#connection = connection;
    this.#streamBytesMax = Math.max(limits.streamWindowSize, initialWindowSizeBytes);
    this.window = new ReceiveWindow(limits.connectionWindowSizeMax);
    this.uploads = new UploadThrottle(
      connection,
      {
        setInitialWindow: (sizeBytes) => this.#setInitialWindow(sizeBytes),
        credit: (stream) => this.#creditStream(stream),
        inFlightBytesMax: () => this.window.sizeBytes + connection.streams.size * throttledWindowSize,
      },
      pool,
    );
    this.pings = new PingPolicy(limits);
    this.idleFrames = new AbuseBudget({ burst: limits.idleFrameBurst, perSecond: limits.idleFramesPerSecond, nowMs });
    this.#resets = new AbuseBudget({ burst: limits.resetBurst, perSecond: limits.resetsPerSecond, nowMs });
  }

  /** Start time of the partially received header block, or undefined. */
  get assemblyStartedMs(): number | undefined {
    return this.#assembly?.startedMs;
  }

  /** Handles a complete frame; returns false once the connection is closed. */
  onFrame(type: number, flags: number, id: number, bytes: Uint8Array, start: number, end: number): boolean {
    this.frameCount++;
    if (this.#assembly !== undefined && type !== FrameType.continuation) this.#violation("expected CONTINUATION");
    else if (!this.hasSettings && (type !== FrameType.settings || (flags & Flag.ack) !== 0)) {
      this.#violation("expected SETTINGS");
    } else if (type === FrameType.data) this.#data(flags, id, bytes, start, end);
    else if (type === FrameType.headers) this.#headers(flags, id, bytes, start, end);
    else this.#control(type, flags, id, bytes, start, end);
    return !this.#connection.isClosed;
  }

  /** Fails the connection with FRAME_SIZE_ERROR for an oversized frame. */
  onOversizedFrame(): void {
    this.#connection.fail(ErrorCode.frameSizeError, "frame too large");
  }

  /** Fails the connection with PROTOCOL_ERROR for an invalid preface. */
  onBadPreface(): void {
    this.#connection.fail(ErrorCode.protocolError, "invalid preface");
  }

  /** Records that we reset a stream, so that its in-flight frames are ignored. */
  rememberReset(id: number): void {
    this.#recentResets.add(id);
  }

  /** Withholds flow-control credit for bytes buffered for a paused reader. */
  hold(stream: Http2Stream, sizeBytes: number): void {
    stream.heldBytes += sizeBytes;
    this.#heldBytes += sizeBytes;
  }

  /**
   * Gives the peer the flow-control credit that `hold` withheld. Call it once the bytes are consumed or the stream has
   * ended.
   */
  release(stream: Http2Stream, sizeBytes: number): void {
    if (sizeBytes === 0) return;
    stream.heldBytes -= sizeBytes;
    this.#heldBytes -= sizeBytes;
    if (!stream.isGone) this.#creditStream(stream);
    this.#connection.scheduleFlush();
  }

  /** Sends a connection-level WINDOW_UPDATE once enough bytes have been consumed. */
  giveCredit(): void {
    const { limits, out, nowMs } = this.#connection;
    const held = this.#heldBytes > limits.heldSizeMax ? this.#heldBytes : 0;
    const increment = this.window.credit(nowMs, held);
    if (increment > 0) writeWindowUpdate(out, 0, increment);
  }

  /** Resets a stream because of a peer error. Too many resets fail the connection. */
  abort(stream: Http2Stream, code: number): undefined {
    if (this.#spendReset(resetCost.useless)) this.#connection.reset(stream, code);
  }

  /** Sends RST_STREAM for an ID that has no open stream. */
  refuse(id: number, code: number): undefined {
    if (!this.#spendReset(resetCost.useless)) return;
    this.rememberReset(id);
    writeReset(this.#connection.out, id, code);
  }

  #data(flags: number, id: number, bytes: Uint8Array, start: number, end: number): undefined {
    const connection = this.#connection;
    const size = end - start;
    if (!this.window.take(size)) return connection.fail(ErrorCode.flowControlError, "connection window exceeded");
    let from = start;
    let to = end;
    if ((flags & Flag.padded) !== 0) {
      from = start + 1;
      to = end - (size > 0 ? bytes[start]! : 0);
      if (size === 0 || to < from) return this.#violation("padding too long");
    }
    const stream = connection.streams.get(id);
    if (stream === undefined) return this.#dataOfGone(id);
    if (stream.remoteClosed) return this.abort(stream, ErrorCode.streamClosed);
    stream.receiveUsed += size;
    if (stream.receiveUsed > this.#streamBytesMax) return this.abort(stream, ErrorCode.flowControlError);
    const isEnd = (flags & Flag.endStream) !== 0;
    if (from === to && !isEnd && !this.#spend(cost.emptyData)) return;
    if (!expects(stream, to - from, isEnd)) return this.abort(stream, ErrorCode.protocolError);
    // Set `remoteClosed` before delivering the data, so that a synchronous response can close the stream.
    stream.remoteClosed = isEnd;
    if (to > from && stream.borrowsData) stream.onData(bytes, from, to);
    else if (to > from) stream.onData(copyOf(bytes, from, to), 0, to - from);
    if (isEnd) this.#ended(stream);
    else if (!stream.isGone) this.#creditStream(stream);
  }

  #ended(stream: Http2Stream): void {
    if (!stream.isGone) stream.onRemoteEnd();
    this.#connection.finishRemote(stream);
  }

  #creditStream(stream: Http2Stream): void {
    const { uploads } = this;
    if (stream.remoteClosed || stream.isGone || uploads.holdsBack(stream)) return;
    const extra = uploads.extraWindow(stream);
    const windowSize = uploads.initialWindowSize + extra;
    const due = stream.receiveUsed - stream.heldBytes + extra;
    if (due * 2 < windowSize) return;
    stream.receiveUsed -= due;
    writeWindowUpdate(this.#connection.out, stream.id, due);
  }

  #setInitialWindow(sizeBytes: number): void {
    const connection = this.#connection;
    writeSettings(connection.out, [[SettingId.initialWindowSize, sizeBytes]]);
    // Add tokens to the rate limit in advance, to pay for the SETTINGS ack that the peer will send.
    this.idleFrames.earn(cost.settings);
    for (const stream of connection.streams.all()) this.#creditStream(stream);
    connection.scheduleFlush();
  }

  #dataOfGone(id: number): undefined {
    if (id === 0 || this.#isIdle(id)) return this.#violation("DATA on an idle stream");
    if (!this.#spend(cost.goneStream) || this.#mayIgnore(id)) return;
    this.refuse(id, ErrorCode.streamClosed);
  }

  #headers(flags: number, id: number, bytes: Uint8Array, start: number, end: number): undefined {
    if (id === 0) return this.#violation("HEADERS on stream 0");
    let from = start;
    let to = end;
    if ((flags & Flag.padded) !== 0) {
      to = end - (end > start ? bytes[start]! : 0);
      from++;
    }
    const dependsAt = from;
    if ((flags & Flag.priority) !== 0) from += 5;
    if (from > to) return this.#violation("HEADERS too short");
    if ((flags & Flag.priority) !== 0 && dependsOnItself(bytes, dependsAt, id))
      return this.#violation("self-dependency");
    const endStream = (flags & Flag.endStream) !== 0;
    if ((flags & Flag.endHeaders) !== 0) return this.#section(id, endStream, bytes, from, to);
    const part = copyOf(bytes, from, to);
    this.#assembly = new HeaderAssembly({ id, endStream, part, startedMs: this.#connection.nowMs });
  }

  #continuation(flags: number, id: number, bytes: Uint8Array, start: number, end: number): undefined {
    const assembly = this.#assembly;
    if (assembly === undefined || assembly.id !== id) return this.#violation("unexpected CONTINUATION");
    if (!assembly.add(copyOf(bytes, start, end), this.#connection.limits)) {
      return this.#connection.fail(ErrorCode.enhanceYourCalm, "too many CONTINUATION frames");
    }
    if ((flags & Flag.endHeaders) === 0) return;
    this.#assembly = undefined;
    const whole = assembly.join();
    this.#section(id, assembly.endStream, whole, 0, whole.length);
  }

  #section(id: number, endStream: boolean, bytes: Uint8Array, start: number, end: number): undefined {
    const connection = this.#connection;
    const block = connection.decoder.decode(bytes, start, end);
    if (block === undefined) return connection.fail(ErrorCode.compressionError, "invalid header block");
    const known = connection.streams.get(id);
    if (known !== undefined) this.#further(known, block, endStream);
    else if (!connection.role.isServer) this.#headersOfGone(id);
    else if (this.#isIdle(id)) this.#request(id, block, endStream);
    else this.#headersOfGone(id);
  }

  #further(stream: Http2Stream, block: HeaderBlock, endStream: boolean): undefined {
    const { isServer } = this.#connection.role;
    // Only a server charges the peer for these headers. On a client they are the response to its own request, so they
    // count as useful work.
    if (isServer && !this.#spend(cost.trailers)) return;
    if (!isServer) this.idleFrames.earn(2);
    if (stream.remoteClosed) return this.abort(stream, ErrorCode.streamClosed);
    if (block.isTooLarge) return this.abort(stream, ErrorCode.frameSizeError);
    if ((isServer && !endStream) || (endStream && !expects(stream, 0, true))) {
      return this.abort(stream, ErrorCode.protocolError);
    }
    stream.remoteClosed = endStream;
    stream.onHeaders(block, endStream);
    if (endStream) this.#ended(stream);
  }

  #headersOfGone(id: number): undefined {
    if (this.#connection.role.isServer ? !this.#recentResets.has(id) : this.#isIdle(id)) {
      return this.#connection.fail(ErrorCode.streamClosed, "HEADERS on a closed stream");
    }
    this.#spend(cost.goneStream);
  }

  #request(id: number, block: HeaderBlock, endStream: boolean): undefined {
    const connection = this.#connection;
    if ((id & 1) === 0) return this.#violation("even stream identifier");
    this.lastId = id;
    if (connection.isDraining) return;
    if (connection.streams.size >= connection.limits.streamCountMax) {
      if (this.#spend(cost.refused)) this.refuse(id, ErrorCode.refusedStream);
      return;
    }
    const stream = connection.role.openStream(id, block);
    if (stream === undefined) return;
    this.idleFrames.earn(2);
    if (!endStream || stream.isGone) return;
    if (!expects(stream, 0, true)) return this.abort(stream, ErrorCode.protocolError);
    stream.remoteClosed = true;
    this.#ended(stream);
  }

  #control(type: number, flags: number, id: number, bytes: Uint8Array, start: number, end: number): void {
    if (type === FrameType.windowUpdate) this.#windowUpdate(id, bytes, start, end);
    else if (type === FrameType.rstStream) this.#rstStream(id, bytes, start, end);
    else if (type === FrameType.ping) this.#ping(flags, id, bytes, start, end);
    else if (type === FrameType.settings) this.#settings(flags, id, bytes, start, end);
    else if (type === FrameType.continuation) this.#continuation(flags, id, bytes, start, end);
    else if (type === FrameType.goAway) this.#goAway(id, bytes, start, end);
    else if (type === FrameType.priority) this.#priority(id, bytes, start, end);
    else if (type === FrameType.pushPromise) this.#violation("PUSH_PROMISE");
    else this.#spend(1);
  }

  #windowUpdate(id: number, bytes: Uint8Array, start: number, end: number): undefined {
    const { scheduler, streams } = this.#connection;
    if (end - start !== 4) return this.#wrongSize("WINDOW_UPDATE");
    if (!this.#spend(cost.windowUpdate)) return;
    const increment = uint32At(bytes, start) & streamIdMax;
    if (id === 0) {
      if (increment === 0) return this.#violation("WINDOW_UPDATE of 0");
      if (!scheduler.open(increment)) this.#connection.fail(ErrorCode.flowControlError, "window overflow");
      return;
    }
    const stream = streams.get(id);
    if (stream === undefined) {
      if (this.#isIdle(id)) this.#violation("WINDOW_UPDATE on an idle stream");
      return;
    }
    if (increment === 0) return this.abort(stream, ErrorCode.protocolError);
    stream.sendWindow += increment;
    if (stream.sendWindow > windowSizeMax) this.abort(stream, ErrorCode.flowControlError);
    else {
      scheduler.ready(stream);
      stream.onCredit();
    }
  }

  #rstStream(id: number, bytes: Uint8Array, start: number, end: number): undefined {
    if (end - start !== 4) return this.#wrongSize("RST_STREAM");
    if (id === 0 || this.#isIdle(id)) return this.#violation("RST_STREAM on an idle stream");
    const stream = this.#connection.streams.get(id);
    if (stream === undefined) {
      this.#spend(cost.goneStream);
      return;
    }
    if (this.#connection.role.isServer && !this.#spendReset(costOfReset(stream))) return;
    this.#connection.remove(stream);
    stream.onReset(uint32At(bytes, start));
  }

  #ping(flags: number, id: number, bytes: Uint8Array, start: number, end: number): undefined {
    const connection = this.#connection;
    if (id !== 0) return this.#violation("PING on a stream");
    if (end - start !== 8) return this.#wrongSize("PING");
    // Peers that estimate the bandwidth-delay product ping whenever they receive data, so such expected pings cost
    // fewer rate limit tokens.
    const { hasSent } = this.pings;
    const isExpected = hasSent || !connection.role.isServer;
    if (!this.#spend(isExpected ? cost.expectedPing : cost.ping)) return;
    if ((flags & Flag.ack) !== 0) return connection.finishDrain();
    if (connection.role.isServer && !this.pings.allows(connection.nowMs, connection.streams.size)) {
      return connection.fail(ErrorCode.enhanceYourCalm, "too_many_pings");
    }
    if (connection.role.isServer && hasSent) connection.answerPingSoon(new Uint8Array(bytes.subarray(start, end)));
    else writePing(connection.out, { bytes, start, isAck: true });
  }

  #settings(flags: number, id: number, bytes: Uint8Array, start: number, end: number): undefined {
    const connection = this.#connection;
    if (id !== 0) return this.#violation("SETTINGS on a stream");
    if ((flags & Flag.ack) !== 0) {
      if (end > start) return this.#wrongSize("SETTINGS");
      this.#spend(cost.settings);
      return;
    }
    if (!this.#spend(cost.settings)) return;
    const before = connection.peerSettings.initialWindowSize;
    const error = connection.peerSettings.apply(bytes, start, end);
    if (error !== ErrorCode.noError) return connection.fail(error, "invalid SETTINGS");
    this.hasSettings = true;
    connection.encoder.limitTable(connection.peerSettings.headerTableSize);
    if (!this.#moveWindows(connection.peerSettings.initialWindowSize - before)) return;
    writeSettingsAck(connection.out);
    connection.role.onCapacity();
  }

  #moveWindows(change: number): boolean {
    const { streams, scheduler } = this.#connection;
    if (change === 0) return true;
    for (const stream of streams.all()) {
      stream.sendWindow += change;
      if (stream.sendWindow > windowSizeMax) {
        this.#connection.fail(ErrorCode.flowControlError, "window overflow");
        return false;
      }
      scheduler.ready(stream);
      stream.onCredit();
    }
    return true;
  }

  #goAway(id: number, bytes: Uint8Array, start: number, end: number): undefined {
    if (id !== 0) return this.#violation("GOAWAY on a stream");
    if (end - start < 8) return this.#wrongSize("GOAWAY");
    if (this.#connection.role.isServer) this.#spend(cost.settings);
    else this.#connection.acceptGoAway(uint32At(bytes, start) & streamIdMax);
  }

  #priority(id: number, bytes: Uint8Array, start: number, end: number): undefined {
    if (id === 0) return this.#violation("PRIORITY on stream 0");
    if (!this.#spend(1)) return;
    const stream = this.#connection.streams.get(id);
    if (end - start !== 5) {
      if (stream === undefined) this.refuse(id, ErrorCode.frameSizeError);
      else this.abort(stream, ErrorCode.frameSizeError);
    } else if (dependsOnItself(bytes, start, id) && stream !== undefined) this.abort(stream, ErrorCode.protocolError);
  }

  #isIdle(id: number): boolean {
    return this.#connection.role.isServer ? id > this.lastId : !this.#connection.hasOpened(id);
  }

  #mayIgnore(id: number): boolean {
    return !this.#connection.role.isServer || this.#recentResets.has(id);
  }

  #spend(tokens: number): boolean {
    if (this.idleFrames.spend(tokens, this.#connection.nowMs)) return true;
    this.#connection.fail(ErrorCode.enhanceYourCalm, "too many frames without work");
    return false;
  }

  #spendReset(tokens: number): boolean {
    if (this.#resets.spend(tokens, this.#connection.nowMs)) return true;
    this.#connection.fail(ErrorCode.enhanceYourCalm, "too many streams were reset");
    return false;
  }

  #violation(what: string): undefined {
    this.#connection.fail(ErrorCode.protocolError, what);
  }

  #wrongSize(frame: string): undefined {
    this.#connection.fail(ErrorCode.frameSizeError, `${frame} of a wrong size`);
  }
}

function costOfReset(stream: Http2Stream): number {
  if (stream.hasHead) return resetCost.answered;
  return stream.remoteClosed || stream.receiveUsed !== 0 ? resetCost.asked : resetCost.useless;
}

/** Counts payload against the declared content-length; returns false on a mismatch. */
function expects(stream: Http2Stream, sizeBytes: number, isEnd: boolean): boolean {
  if (stream.expectedBytes < 0) return true;
  stream.expectedBytes -= sizeBytes;
  return isEnd ? stream.expectedBytes === 0 : stream.expectedBytes >= 0;
}

function dependsOnItself(bytes: Uint8Array, at: number, id: number): boolean {
  return (uint32At(bytes, at) & streamIdMax) === id;
}

function uint32At(bytes: Uint8Array, at: number): number {
  return ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0;
}
