/**
 * Parses gRPC messages for server and client calls: splits DATA payloads into messages, checks their size and
 * decompresses them. A message contained in one frame (the common case) is copied out of that frame; others are
 * reassembled by `message-assembly.ts`.
 */
import { Http2Stream } from "../http2/index.ts";
import { assert, copyOf } from "../lib/index.ts";
import type { MessageCodec } from "./compression.ts";
import { MessageAssembly, messageSizeAt, prefixSize } from "./message-assembly.ts";
import { GrpcCode } from "./status.ts";

/** Limits and codecs for the incoming messages of all calls of one connection. */
export interface MessageIntake {
  readonly codecs: readonly MessageCodec[];
  readonly messageSizeMax: number;
}

/** An HTTP/2 stream that parses its incoming data as gRPC messages. */
export abstract class MessageReceiver extends Http2Stream {
  #assembly: MessageAssembly | undefined = undefined;

  /** Called with each complete message, after decompression. */
  protected abstract onWholeMessage(message: Uint8Array): void;
  /** Called when the peer sent an invalid or oversized message; must end the call with this status. */
  protected abstract onBadMessage(code: number, message: string): void;
  /** Limits and codecs of the connection. */
  protected abstract get intake(): MessageIntake;
  /** The peer's `grpc-encoding`, or the empty string. */
  protected abstract get peerEncoding(): string;
  /** Whether to parse further messages; if false, incoming data is discarded. */
  protected abstract get wantsMessages(): boolean;

  /** Whether a message has been only partially received. */
  protected get isMidMessage(): boolean {
    return this.#assembly !== undefined;
  }

  override get borrowsData(): boolean {
    return true;
  }

  override onData(bytes: Uint8Array, start: number, end: number): void {
    let at = start;
    while (at < end && this.wantsMessages) {
      const bodyAt = at + prefixSize;
      if (this.#assembly === undefined && bodyAt <= end) {
        const size = messageSizeAt(bytes, at);
        if (size <= end - bodyAt && size <= this.intake.messageSizeMax) {
          const message = copyOf(bytes, bodyAt, bodyAt + size);
          if (bytes[at] === 0) this.onWholeMessage(message);
          else this.#coded(bytes[at]!, message);
          at = bodyAt + size;
          continue;
        }
      }
      at = this.#assemble(bytes, at, end);
    }
  }

  /** Frees the buffer of a partially received message. Call it when the call ends. */
  protected dropAssembly(): void {
    if (this.#assembly === undefined) return;
    this.#assembly = undefined;
    this.connection.inbound.uploads.release(this);
  }

  /**
   * Called when a reassembled message is complete, before `onWholeMessage`. Releases the stream from the upload
   * throttle.
   */
  protected onAssembled(): void {
    this.connection.inbound.uploads.release(this);
  }

  #assemble(bytes: Uint8Array, start: number, end: number): number {
    this.#assembly ??= new MessageAssembly();
    const assembly = this.#assembly;
    let at = assembly.takePrefix(bytes, start, end);
    if (assembly.sizeBytes < 0) return at;
    if (assembly.sizeBytes > this.intake.messageSizeMax) return this.#tooLarge(assembly.sizeBytes, end);
    at = assembly.takeBody(bytes, at, end);
    if (assembly.isComplete) {
      this.#assembly = undefined;
      this.onAssembled();
      if (assembly.flag === 0) this.onWholeMessage(assembly.message());
      else this.#coded(assembly.flag, assembly.message());
    } else if (!this.connection.inbound.uploads.onPart(this, assembly)) {
      this.dropAssembly();
      this.onBadMessage(GrpcCode.resourceExhausted, "grpc: too many unfinished messages on the connection");
      return end;
    }
    return at;
  }

  #tooLarge(sizeBytes: number, end: number): number {
    this.dropAssembly();
    const limit = this.intake.messageSizeMax;
    this.onBadMessage(GrpcCode.resourceExhausted, `grpc: received message larger than max (${sizeBytes} vs. ${limit})`);
    return end;
  }

  #coded(flag: number, message: Uint8Array): void {
    const encoding = this.peerEncoding;
    if (flag !== 1) {
      this.onBadMessage(GrpcCode.internal, `grpc: received unexpected payload format ${flag}`);
      return;
    }
    if (encoding === "" || encoding === "identity") {
      this.onBadMessage(GrpcCode.internal, "grpc: compressed flag set with identity or empty encoding");
      return;
    }
    const codec = this.intake.codecs.find((candidate) => candidate.name === encoding);
    if (codec === undefined) {
      const text = `grpc: Decompressor is not installed for grpc-encoding ${JSON.stringify(encoding)}`;
      this.onBadMessage(GrpcCode.unimplemented, text);
    } else this.#inflate(codec, message);
  }

  #inflate(codec: MessageCodec, message: Uint8Array): void {
    const limit = this.intake.messageSizeMax;
    const inflated = codec.decompress(message, limit);
    if (inflated === "invalid") {
      this.onBadMessage(GrpcCode.internal, `grpc: failed to decompress the message: ${codec.name}: invalid data`);
    } else if (inflated === "tooLarge") {
      const text = `grpc: received message after decompression larger than max ${limit}`;
      this.onBadMessage(GrpcCode.resourceExhausted, text);
    } else {
      assert(inflated.length <= limit, "a codec inflated beyond its limit");
      this.onWholeMessage(inflated);
    }
  }
}
