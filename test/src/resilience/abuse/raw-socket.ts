/**
 * A connection for bytes that no client library would send. It writes the given data, reads for a bounded time, and
 * then closes or resets the connection. It never throws, because the server's reaction is the result.
 */
import { connect, type Socket } from "node:net";

/** The bytes to send on one connection, and how to close it. */
export interface Talk {
  /** The byte chunks to send, each with a separate write. */
  readonly pieces: readonly Uint8Array[];
  /** Longest time to wait for the server to close the connection; default 200 ms. */
  readonly listenMs?: number;
  /** Pause between pieces; default none. */
  readonly pauseMs?: number;
  /** How to close the connection; default: `end`. */
  readonly leave?: "end" | "reset";
}

/** The bytes received, and whether the server closed the connection. */
export interface Heard {
  readonly bytes: Buffer;
  readonly hungUp: boolean;
}

const heardMost = 1 << 20;

/** Opens a connection, sends the pieces, and returns the data received. */
export function talk(port: number, { pieces, listenMs = 200, pauseMs = 0, leave = "end" }: Talk): Promise<Heard> {
  return new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1");
    const heard: Buffer[] = [];
    let size = 0;
    let hungUp = true;
    const timer = setTimeout(() => {
      hungUp = false;
      leaveBy(socket, leave);
    }, listenMs);
    socket.on("data", (chunk) => {
      size += chunk.length;
      if (size <= heardMost) heard.push(chunk);
    });
    socket.on("end", () => socket.destroy());
    socket.on("error", () => {});
    socket.on("close", () => {
      clearTimeout(timer);
      resolve({ bytes: Buffer.concat(heard), hungUp });
    });
    socket.on("connect", () => void writeAll(socket, pieces, pauseMs));
  });
}

async function writeAll(socket: Socket, pieces: readonly Uint8Array[], pauseMs: number): Promise<void> {
  for (const piece of pieces) {
    if (socket.destroyed) return;
    socket.write(piece);
    if (pauseMs > 0) await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}

function leaveBy(socket: Socket, leave: "end" | "reset"): void {
  if (leave === "reset") socket.resetAndDestroy();
  else socket.destroy();
}
