/** A TCP proxy on loopback between one server and one database host, in which either direction can be blocked. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";

/** The direction of the bytes on a link. */
export type Direction = "requests" | "responses";

/**
 * Blocked bytes are delivered when the link heals, even if their sender has closed the connection meanwhile. A statement can
 * therefore commit long after its server has given up on it.
 */
export class Link {
  readonly #listener: Server;
  readonly #sockets = new Set<Socket>();
  readonly #blocked = new Set<Direction>();
  #delayed: (() => void)[] = [];

  private constructor(targetPort: () => number) {
    this.#listener = createServer({ allowHalfOpen: true, noDelay: true }, (server) => {
      const database = connect({ host: "127.0.0.1", port: targetPort(), allowHalfOpen: true, noDelay: true });
      this.#forward(server, database, "requests");
      this.#forward(database, server, "responses");
    });
  }

  /** Opens a link. `targetPort` is called for each connection. */
  static async open(targetPort: () => number): Promise<Link> {
    const link = new Link(targetPort);
    await once(link.#listener.listen(0, "127.0.0.1"), "listening");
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
    const whenOpen = (deliver: () => void) => (this.#blocked.has(direction) ? this.#delayed.push(deliver) : deliver());
    this.#sockets.add(from);
    from.on("data", (data) => whenOpen(() => to.write(data)));
    from.on("end", () => whenOpen(() => to.end()));
    from.on("error", () => whenOpen(() => to.destroy()));
    from.on("close", () => this.#sockets.delete(from));
  }
}
