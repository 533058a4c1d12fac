/**
 * Detects the protocol of an accepted socket, by ALPN if negotiated and otherwise from the first bytes. It puts those
 * bytes back with `unshift`, and passes the socket to the protocol's handler. A socket whose protocol is not detected
 * in time is destroyed.
 */
import type { Socket } from "node:net";
import { type ByteStream, sniffProtocol } from "../http2/index.ts";
import { isTlsSocket } from "./load-tls.ts";
import { NodeByteStream } from "./node-byte-stream.ts";

/** Handlers for accepted sockets, one per protocol. */
export interface PortMuxTargets {
  /** Called with each HTTP/2 connection. The stream starts at the connection's first byte. */
  readonly onHttp2: (stream: ByteStream) => void;
  /**
   * Called with each HTTP/1.1 connection. The socket starts at the connection's first byte. Serve it with
   * `httpServer.emit("connection", socket)`.
   */
  readonly onHttp1: (socket: Socket) => void;
  /** Timeout for receiving enough bytes to detect the protocol. */
  readonly sniffDeadlineMs: number;
  /** Whether HTTP/2 I/O bypasses Node's streams; see `NodeByteStream`. */
  readonly isDirect?: boolean;
}

/** Detects the protocol of an accepted socket and passes it to the matching handler. */
export function routeSocket(socket: Socket, targets: PortMuxTargets): void {
  const agreed = isTlsSocket(socket) ? socket.alpnProtocol : null;
  if (agreed === "h2") targets.onHttp2(new NodeByteStream(socket, targets));
  else if (agreed === "http/1.1") targets.onHttp1(socket);
  else sniffSocket(socket, targets);
}

function sniffSocket(socket: Socket, targets: PortMuxTargets): void {
  let seen: Buffer = Buffer.alloc(0);
  const timer = setTimeout(() => socket.destroy(), targets.sniffDeadlineMs);
  const leave = () => {
    clearTimeout(timer);
    socket.removeListener("data", onData);
    socket.removeListener("end", onEnd);
    socket.removeListener("error", onError);
    socket.removeListener("close", leave);
  };
  const onData = (chunk: Buffer) => {
    seen = seen.length === 0 ? chunk : Buffer.concat([seen, chunk]);
    const protocol = sniffProtocol(seen);
    if (protocol === undefined) return;
    leave();
    socket.pause();
    socket.unshift(seen);
    if (protocol === "http2") targets.onHttp2(new NodeByteStream(socket, targets));
    else targets.onHttp1(socket);
    // Resume only after the handler has attached its listeners, so that they receive the bytes that were put back with
    // `unshift`.
    socket.resume();
  };
  const onEnd = () => socket.destroy();
  const onError = () => socket.destroy();
  socket.on("data", onData);
  socket.on("end", onEnd);
  socket.on("error", onError);
  socket.on("close", leave);
}
