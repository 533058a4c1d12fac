/**
 * The interfaces that the HTTP/2 engine depends on: a duplex byte stream, a clock and peer information. Sockets, TLS
 * and in-memory pipes implement them; the engine itself uses no platform API.
 */

/** Receives the events of a byte stream. Its methods are never called reentrantly. */
export interface ByteListener {
  /** Whether the listener keeps no reference to a chunk after `onBytes`, so that the stream may reuse its memory. */
  readonly borrowsChunks?: boolean | undefined;
  /** Called with received bytes. Without `borrowsChunks`, the stream must not modify the chunk again. */
  onBytes(chunk: Uint8Array): void;
  /** Called when writing may resume after `write` returned false. */
  onDrain(): void;
  /** Called when the peer finished sending. */
  onEnd(): void;
  /** Called when the stream has closed. No further events follow. */
  onClose(error?: Error): void;
}

/** A reliable, ordered duplex stream of bytes, such as a TCP connection. */
export interface ByteStream {
  /** Writes bytes and takes ownership of them. Returns false on backpressure: wait for `onDrain`. */
  write(bytes: Uint8Array): boolean;
  /**
   * Number of written bytes that the stream still references. When it is 0, `Http2Connection` reuses the arrays of
   * earlier writes, which saves an allocation per write. Omit it if unknown.
   */
  readonly bufferedBytes?: number;
  /** Closes the sending side after flushing pending writes. */
  end(): void;
  /** Closes the stream immediately and discards pending writes. */
  destroy(reason?: Error): void;
  /** Stops `onBytes` until `resume`. A chunk already in flight may still be delivered. */
  pause(): void;
  /** Resumes `onBytes` after a `pause`. */
  resume(): void;
  /** Sets the only listener and starts reading. The listener is never called synchronously from here. */
  attach(listener: ByteListener): void;
  readonly peer: PeerInfo;
  /** The protocol that ALPN selected, or false if a TLS handshake selected none. Undefined without TLS. */
  readonly alpnProtocol?: string | false | undefined;
  /**
   * Sets whether the open stream keeps the process alive (the default). Streams that never keep it alive omit this
   * method.
   */
  setRef?(hasRef: boolean): void;
}

/** Address and certificate of the other end. */
export interface PeerInfo {
  /** The peer's `address:port`. For a Unix socket it is a path or empty. */
  readonly address: string;
  /** The result of the TLS handshake, or undefined for a cleartext stream. */
  readonly tls: TlsPeer | undefined;
}

/** Result of a TLS handshake with a peer. */
export interface TlsPeer {
  /** Whether the peer's certificate was verified against the trusted CAs. */
  readonly isVerified: boolean;
  /** The peer's certificate, when it sent one. */
  readonly certificate: PeerCertificate | undefined;
}

/** The identity in a certificate: its common name and subject alternative names. */
export interface PeerCertificate {
  readonly commonName: string;
  readonly dnsNames: readonly string[];
  readonly ipAddresses: readonly string[];
  readonly uris: readonly string[];
}

/** The clock and scheduler that the HTTP/2 implementation uses. The etcd server's `Clock` implements this interface. */
export interface WireClock {
  /** Returns monotonic time in milliseconds. */
  nowMs(): number;
  /** Calls `run` once after at least `delayMs`. After `unref`, the timer does not keep the process alive. */
  setTimer(delayMs: number, run: () => void): { cancel(): void; unref?(): void };
  /** Calls `run` once after the current event loop turn has processed its input. */
  endOfTurn(run: () => void): void;
  /**
   * Calls `run` once, after the `endOfTurn` callbacks of the current event loop turn and all the work that they
   * triggered.
   */
  afterTurn(run: () => void): void;
}
