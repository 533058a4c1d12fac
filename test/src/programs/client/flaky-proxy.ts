/**
 * An unreliable proxy to a server. After a pseudo-random number of bytes, it closes a connection or lets it hang
 * silently, as in a network outage.
 */
import { connect, createServer, type Server, type Socket } from "node:net";
import type { SeededRandom } from "../../harness/index.ts";

/** How often and how the connection breaks. */
export interface Faults {
  readonly random: SeededRandom;
  /** Maximum number of bytes that a connection carries before it breaks. */
  readonly bytesMax: number;
  /** Fraction of the connection failures in which the connection stays open but forwards no more data. */
  readonly hangShare: number;
}

/** A TCP proxy on loopback that breaks its connections at random. */
export class FlakyProxy {
  /** Number of connections that the proxy has broken so far. */
  cutCount = 0;
  /** If set to true, the proxy stops injecting faults. */
  isMended = false;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  private constructor(server: Server) {
    this.#server = server;
  }

  /** Listens on a free port and forwards connections to `targetPort`. */
  static start(targetPort: number, faults: Faults): Promise<FlakyProxy> {
    const server = createServer({ noDelay: true }, (near) =>
      proxy.#forward(near, connect({ port: targetPort, noDelay: true }), faults),
    );
    const proxy = new FlakyProxy(server);
    return new Promise((resolve) => server.listen(0, "127.0.0.1", () => resolve(proxy)));
  }

  /** The host and port that clients connect to. */
  get endpoint(): string {
    const address = this.#server.address();
    return `127.0.0.1:${typeof address === "object" ? address?.port : ""}`;
  }

  /** Number of connections that are currently open. */
  get connectionCount(): number {
    return this.#sockets.size / 2;
  }

  /** Closes all connections and stops listening. */
  stop(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #forward(near: Socket, far: Socket, { random, bytesMax, hangShare }: Faults): void {
    let leftBytes = random.below(bytesMax);
    let isHanging = false;
    const cut = (): void => {
      near.destroy();
      far.destroy();
    };
    const pass = (to: Socket) => (chunk: Buffer) => {
      if (isHanging) return;
      leftBytes -= chunk.length;
      if (leftBytes > 0 || this.isMended) return void to.write(chunk);
      this.cutCount++;
      // Forward a random part of the chunk, as if the connection broke in the middle of it.
      to.write(chunk.subarray(0, random.below(chunk.length)));
      isHanging = random.below(1000) < 1000 * hangShare;
      if (!isHanging) to.end(cut);
    };
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      this.#sockets.add(from);
      from
        .on("data", pass(to))
        .on("error", cut)
        .on("close", () => {
          this.#sockets.delete(from);
          cut();
        });
    }
  }
}
