/**
 * Adapts a TCP, Unix or TLS socket to the `ByteStream` interface.
 */
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import type { ByteListener, ByteStream, PeerCertificate, PeerInfo, TlsPeer } from "../http2/index.ts";
import { DirectWriter, readDirectly, writeToStream } from "./direct-socket.ts";
import { isTlsSocket } from "./load-tls.ts";

/** Wraps a connected socket as a `ByteStream`. `attach` forwards the socket's events to a listener. */
export class NodeByteStream implements ByteStream {
  readonly #socket: Socket;
  readonly #direct: DirectWriter | undefined;
  #isPaused = false;
  #peer: PeerInfo | undefined;
  #error: Error | undefined;

  /**
   * Wraps a socket. With `isDirect`, I/O bypasses Node's streams, which is faster. Set it only if nothing else depends
   * on the socket's `data` events or byte counters.
   */
  constructor(socket: Socket, { isDirect = false }: { readonly isDirect?: boolean } = {}) {
    this.#socket = socket;
    this.#direct = isDirect ? new DirectWriter(socket) : undefined;
    socket.setNoDelay(true);
    // Record errors for `onClose`. Registered here so that an error before `attach` is handled too.
    socket.on("error", (error) => {
      this.#error = error;
    });
  }

  get peer(): PeerInfo {
    const socket = this.#socket;
    this.#peer ??= {
      address: remoteAddressOf(socket),
      tls: isTlsSocket(socket) ? tlsPeerOf(socket) : undefined,
    };
    return this.#peer;
  }

  get bufferedBytes(): number {
    return this.#socket.writableLength;
  }

  get alpnProtocol(): string | false | undefined {
    return isTlsSocket(this.#socket) ? (this.#socket.alpnProtocol ?? false) : undefined;
  }

  setRef(hasRef: boolean): void {
    if (hasRef) this.#socket.ref();
    else this.#socket.unref();
  }

  write(bytes: Uint8Array): boolean {
    return this.#direct === undefined ? writeToStream(this.#socket, bytes) : this.#direct.write(bytes);
  }

  end(): void {
    this.#socket.end();
  }

  destroy(reason?: Error): void {
    // Ignore `reason`: passing it to the socket would emit an `error` event that the socket's owner must handle.
    void reason;
    this.#socket.destroy();
  }

  pause(): void {
    this.#isPaused = true;
    this.#socket.pause();
  }

  resume(): void {
    this.#isPaused = false;
    this.#socket.resume();
  }

  attach(listener: ByteListener): void {
    const socket = this.#socket;
    // Cache the peer now: a closed socket no longer reports its address.
    void this.peer;
    const onChunk = (chunk: Uint8Array) => {
      listener.onBytes(chunk);
      return !this.#isPaused;
    };
    if (this.#direct === undefined) socket.on("data", onChunk);
    else readDirectly(socket, onChunk, { lendsChunks: listener.borrowsChunks });
    socket.on("drain", () => listener.onDrain());
    socket.on("end", () => {
      // If an earlier listener has destroyed the socket with an error, `onClose` reports that error.
      if (!socket.errored) listener.onEnd();
    });
    if (socket.closed) void Promise.resolve().then(() => listener.onClose(this.#error));
    else socket.on("close", () => listener.onClose(this.#error));
  }
}

/**
 * Returns the peer's `host:port`, or an empty string for a Unix socket. An IPv4-mapped IPv6 address is returned in IPv4
 * form, as in Go.
 */
export function remoteAddressOf({ remoteAddress, remotePort }: Socket): string {
  if (remoteAddress === undefined) return "";
  const host = remoteAddress.replace(/^::ffff:(?=\d+\.)/, "");
  return host.includes(":") ? `[${host}]:${remotePort}` : `${host}:${remotePort}`;
}

function tlsPeerOf(socket: TLSSocket): TlsPeer {
  const found = socket.getPeerCertificate();
  // Without a certificate Node returns an empty object, contrary to its type declarations.
  const hasCertificate = found !== null && Object.keys(found).length > 0;
  return {
    isVerified: socket.authorized,
    certificate: hasCertificate ? certificateOf(found.subject?.CN, found.subjectaltname) : undefined,
  };
}

/**
 * Builds a certificate identity from Node's text form of the subject alternative names (SANs): `DNS:a, IP
 * Address:127.0.0.1, URI:x`.
 */
export function certificateOf(commonName: string | string[] | undefined, names: string | undefined): PeerCertificate {
  const alternatives = splitNames(names ?? "");
  const ofKind = (kind: string) => alternatives.filter(([found]) => found === kind).map(([, value]) => value);
  return {
    // If there are several common names, the last one wins, as in Go.
    commonName: (Array.isArray(commonName) ? commonName.at(-1) : commonName) ?? "",
    dnsNames: ofKind("DNS"),
    ipAddresses: ofKind("IP Address"),
    uris: ofKind("URI"),
  };
}

/**
 * Splits a SAN list. Values with special characters are JSON strings, and commas inside them are not separators
 * (CVE-2021-44532).
 */
function splitNames(names: string): [kind: string, value: string][] {
  const found: [string, string][] = [];
  const pattern = /([^:,]+):(?:"((?:[^"\\]|\\.)*)"|([^,]*))(?:, |$)/y;
  for (let match = pattern.exec(names); match !== null; match = pattern.exec(names)) {
    found.push([match[1]!, match[2] === undefined ? match[3]! : (JSON.parse(`"${match[2]}"`) as string)]);
  }
  return found;
}
