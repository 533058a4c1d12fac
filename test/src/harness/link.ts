/**
 * A TCP proxy on loopback between a server and a service that it uses, in which either direction can be blocked or
 * delayed.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";

/** The direction of the bytes on a link. */
export type Direction = "requests" | "responses";

/**
 * A TCP proxy that can block traffic.
 * Blocked bytes are delivered when the link heals, even if their sender has closed the connection meanwhile. An SQL
 * statement can therefore commit long after its server has given up on it.
 */
export class Link {
  /** The latency that is added to each direction. */
  delayMs = 0;
  readonly #listener: Server;
  readonly #sockets = new Set<Socket>();
  readonly #blocked = new Set<Direction>();
  #delayed: (() => void)[] = [];

  private constructor(targetPort: () => number) {
    this.#listener = createServer({ allowHalfOpen: true, noDelay: true }, (server) => {
      const service = connect({ host: "127.0.0.1", port: targetPort(), allowHalfOpen: true, noDelay: true });
      this.#forward(server, service, "requests");
      this.#forward(service, server, "responses");
    });
  }

  /**
   * Opens a link. `targetPort` is called for each connection. If `via` is set, the link listens on loopback in the
   * network namespace that the command `via` enters.
   */
  static async open(targetPort: () => number, via: readonly string[] = []): Promise<Link> {
    const link = new Link(targetPort);
    await once(
      link.#listener.listen(via.length === 0 ? { host: "127.0.0.1", port: 0 } : await listenVia(via)),
      "listening",
    );
    return link;
  }

  get port(): number {
    return (this.#listener.address() as AddressInfo).port;
  }

  block(direction: Direction): void {
    this.#blocked.add(direction);
  }

  heal(): void {
    this.#blocked.clear();
    for (const deliver of this.#delayed.splice(0)) deliver();
  }

  /** Closes all connections, and discards their blocked bytes. */
  reset(): void {
    this.#delayed = [];
    for (const socket of this.#sockets) socket.destroy();
  }

  close(): void {
    this.reset();
    this.#listener.close();
  }

  #forward(from: Socket, to: Socket, direction: Direction): void {
    const unlessBlocked = (deliver: () => void) =>
      this.#blocked.has(direction) ? this.#delayed.push(deliver) : deliver();
    const whenOpen = (deliver: () => void) =>
      this.delayMs === 0 ? unlessBlocked(deliver) : setTimeout(unlessBlocked, this.delayMs, deliver);
    this.#sockets.add(from);
    from.on("data", (data) => whenOpen(() => to.write(data)));
    from.on("end", () => whenOpen(() => to.end()));
    from.on("error", () => whenOpen(() => to.destroy()));
    from.on("close", () => this.#sockets.delete(from));
  }
}

/**
 * Returns a listening socket that a child process has opened. The child runs under the given command prefix, so the
 * socket stays in that command's network namespace.
 */
async function listenVia([program = "", ...args]: readonly string[]): Promise<Server> {
  const script = 'const s = net.createServer().listen(0, "127.0.0.1", () => process.send("", s, () => s.close()))';
  const child = spawn(program, [...args, process.execPath, "-e", script], {
    stdio: ["ignore", "ignore", "inherit", "ipc"],
  });
  const [, listener] = await once(child, "message");
  return listener;
}
