/**
 * A net or TLS socket as a ByteStream.
 */
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import type { ByteListener, ByteStream, PeerCertificate, PeerInfo, TlsPeer } from "../http2/index.ts";
import { DirectWriter, readDirectly, writeToStream } from "./direct-socket.ts";

/** Wraps a connected socket; it takes over the socket's events with `attach`. */
export class NodeByteStream implements ByteStream {
  readonly #socket: Socket;
  readonly #direct: DirectWriter | undefined;
  #isPaused = false;
  #peer: PeerInfo | undefined;
  #error: Error | undefined;

  /** With `isDirect` bytes go past Node's streams, which is quicker: for sockets whose events and counts nobody else looks at. */
  constructor(socket: Socket, { isDirect = false }: { readonly isDirect?: boolean } = {}) {
    this.#socket = socket;
    this.#direct = isDirect ? new DirectWriter(socket) : undefined;
    socket.setNoDelay(true);
    // From here on an error is a closed connection, also while nobody is attached.
    socket.on("error", (error) => {
      this.#error = error;
    });
  }

  get peer(): PeerInfo {
    const socket = this.#socket;
    this.#peer ??= {
      address: remoteAddressOf(socket),
      tls: socket instanceof TLSSocket ? tlsPeerOf(socket) : undefined,
    };
    return this.#peer;
  }

  get bufferedBytes(): number {
    return this.#socket.writableLength;
  }

  write(bytes: Uint8Array): boolean {
    return this.#direct === undefined ? writeToStream(this.#socket, bytes) : this.#direct.write(bytes);
  }

  end(): void {
    this.#socket.end();
  }

  destroy(reason?: Error): void {
    // The reason is the engine's own; as an error event it would have to be caught by whoever holds the socket.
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
    // Asked now, because a socket forgets its address when it closes.
    void this.peer;
    const onChunk = (chunk: Uint8Array) => {
      listener.onBytes(chunk);
      return !this.#isPaused;
    };
    if (this.#direct === undefined) socket.on("data", onChunk);
    else readDirectly(socket, onChunk);
    socket.on("drain", () => listener.onDrain());
    socket.on("end", () => listener.onEnd());
    if (socket.closed) process.nextTick(() => listener.onClose(this.#error));
    else socket.on("close", () => listener.onClose(this.#error));
  }
}

/** `host:port` of the other end, or nothing for a local socket. A client of IPv4 that came in over IPv6 has its IPv4 address, as in Go. */
export function remoteAddressOf({ remoteAddress, remotePort }: Socket): string {
  if (remoteAddress === undefined) return "";
  const host = remoteAddress.replace(/^::ffff:(?=\d+\.)/, "");
  return host.includes(":") ? `[${host}]:${remotePort}` : `${host}:${remotePort}`;
}

function tlsPeerOf(socket: TLSSocket): TlsPeer {
  const found = socket.getPeerCertificate();
  // Without a certificate Node answers an empty object, against its types.
  const hasCertificate = found !== null && Object.keys(found).length > 0;
  return {
    isVerified: socket.authorized,
    certificate: hasCertificate ? certificateOf(found.subject?.CN, found.subjectaltname) : undefined,
  };
}

/** Reads Node's text form of the subject alternative names: `DNS:a, IP Address:127.0.0.1, URI:x`. */
export function certificateOf(commonName: string | string[] | undefined, names: string | undefined): PeerCertificate {
  const alternatives = splitNames(names ?? "");
  const ofKind = (kind: string) => alternatives.filter(([found]) => found === kind).map(([, value]) => value);
  return {
    // Of several common names the last counts, as in Go.
    commonName: (Array.isArray(commonName) ? commonName.at(-1) : commonName) ?? "",
    dnsNames: ofKind("DNS"),
    ipAddresses: ofKind("IP Address"),
    uris: ofKind("URI"),
  };
}

/** Values with special characters come as JSON strings, so commas in them do not separate (CVE-2021-44532). */
function splitNames(names: string): [kind: string, value: string][] {
  const found: [string, string][] = [];
  const pattern = /(DNS|IP Address|URI|email|othername|Registered ID|DirName):(?:"((?:[^"\\]|\\.)*)"|([^,]*))(?:, |$)/y;
  for (let match = pattern.exec(names); match !== null; match = pattern.exec(names)) {
    found.push([match[1]!, match[2] === undefined ? match[3]! : (JSON.parse(`"${match[2]}"`) as string)]);
  }
  return found;
}
