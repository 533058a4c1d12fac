/**
 * An unreliable proxy to a server. It cuts connections after a seeded number of bytes, or lets them hang silently, as a
 * lost network does.
 */
import { connect, createServer, type Server, type Socket } from "node:net";
import type { SeededRandom } from "../harness/index.ts";

/** How often and how the connection breaks. */
export interface Faults {
  readonly random: SeededRandom;
  /** Maximum number of bytes that a connection carries before it breaks. */
  readonly bytesMax: number;
  /** Fraction of the breaks in which the connection stays open but forwards no more data. */
  readonly hangShare: number;
}

/** Forwards connections on loopback and breaks them. */
export class FlakyProxy {
  /** Number of breaks so far. */
  cutCount = 0;
  /** Set to stop injecting faults. */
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
      // Part of the data in flight still arrives.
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
