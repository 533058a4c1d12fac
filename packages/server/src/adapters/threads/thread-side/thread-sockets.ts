/**
 * Accepts the sockets of an I/O thread, and performs the TLS handshake and protocol detection. HTTP/2 connections go to
 * the thread's `ThreadServer`, and HTTP/1.1 connections are relayed to the main thread as bytes.
 */
import type { Socket } from "node:net";
import type { ByteStream } from "@etcd-ts/wire";
import { NodeByteStream } from "@etcd-ts/wire/node";
import { assert } from "../../../lib/assert.ts";
import type { Clock, Logger } from "../../../ports/index.ts";
import { ConnectionRouter, type RouterTargets } from "../../http/connection-router.ts";
import { collectGarbage } from "../../os/node-memory.ts";
import { TlsContext } from "../../tls/tls-context.ts";
import { type Opening, openThreadChannel, type ThreadChannel, type ToThread } from "../protocol.ts";
import { connectionExpiryMs } from "../scaling/connection-expiry.ts";
import { type ListenerSettings, notification, type ThreadCommand, type ThreadData } from "../thread-messages.ts";
import { ForwardingConnection } from "./forwarding-connection.ts";
import { Http1Relay } from "./http1-relay.ts";
import { ThreadServer } from "./thread-server.ts";

/**
 * A connection after its handshake. `raw` is the socket that was accepted, and `socket` the one that carries plaintext.
 */
interface Routed {
  readonly raw: Socket;
  readonly socket: Socket;
  readonly isPlain: boolean;
}

/** Receives all commands and records of one I/O thread, and owns its connections. */
export class ThreadSockets {
  readonly #channel: ThreadChannel;
  readonly #server: ThreadServer;
  readonly #ports: { readonly clock: Clock; readonly log: Logger };
  /** The router and the current certificates of each listener, by its ID. */
  readonly #routers = new Map<number, ConnectionRouter>();
  readonly #contexts = new Map<number, TlsContext>();
  /** Map from each socket that is still in its handshake to its connection ID. */
  readonly #arrivals = new Map<Socket, number>();
  readonly #http1 = new Map<number, Http1Relay>();
  readonly #http2 = new Map<number, ForwardingConnection>();

  constructor({ memory, settings }: ThreadData, { notify, ...ports }: { clock: Clock; log: Logger; notify(): void }) {
    this.#ports = ports;
    this.#channel = openThreadChannel(memory, { notify, onRecord: (record) => this.#onRecord(record) });
    this.#server = new ThreadServer(this.#channel, { clock: ports.clock, settings });

    this.#channel.send({ scope: "thread", kind: "started", id: 0 });
  }

  onCommand(command: ThreadCommand): void {
    if (command === notification) return this.#channel.poll();

    switch (command.kind) {
      case "setListener":
        return this.#setListener(command.listenerId, command.settings);
      case "accept":
        return this.#accept(this.#routerOf(command.listenerId), command);
      case "closeListener":
        return this.#routerOf(command.listenerId).close();
    }
  }

  #onRecord(record: ToThread): void {
    switch (record.scope) {
      case "http1":
        return this.#http1.get(record.id)?.onRecord(record);
      case "http2":
        return this.#onHttp2Record(record);
      case "thread":
        return this.#onThreadRecord(record);
      case "request":
      case "unary":
      case "kvs":
      case "stream":
      case "exchange":
        return this.#server.onRecord(record);
    }
  }

  #onHttp2Record(record: ToThread<"http2">): void {
    const connection = this.#http2.get(record.id);
    if (connection === undefined) return;

    switch (record.kind) {
      case "close":
        return connection.destroy();
      case "confirmed":
        return connection.onConfirmed();
      case "goAway":
        return this.#server.goAway(connection);
    }
  }

  #onThreadRecord(record: ToThread<"thread">): void {
    switch (record.kind) {
      case "drain":
        return void this.#server.drain(record.timeoutMs);
      case "collectGarbage":
        return collectGarbage();
    }
  }

  /** Replaces the certificates of a listener, and creates its router the first time. */
  #setListener(listenerId: number, { tls: snapshot, allowsPlain, bodySizeMax }: ListenerSettings): void {
    if (snapshot !== undefined) this.#contexts.set(listenerId, new TlsContext(snapshot, this.#ports.clock));
    if (this.#routers.has(listenerId)) return;

    const targetsOf = (isPlain: boolean): RouterTargets => ({
      onHttp1: (socket, raw) => this.#relayHttp1({ socket, raw, isPlain }),
      onHttp2: (stream, sockets) => this.#serveHttp2(stream, { ...sockets, isPlain, bodySizeMax }),
    });
    const router = new ConnectionRouter({
      ...this.#ports,
      tls: snapshot && { current: () => this.#contexts.get(listenerId)! },
      targets: targetsOf(false),
      plainTargets: allowsPlain ? targetsOf(true) : undefined,
    });
    this.#routers.set(listenerId, router);
  }

  #routerOf(listenerId: number): ConnectionRouter {
    const router = this.#routers.get(listenerId);
    assert(router !== undefined, "a listener is used before its settings were sent");
    return router;
  }

  #accept(router: ConnectionRouter, { id, socket }: { id: number; socket: Socket }): void {
    this.#arrivals.set(socket, id);
    socket.once("close", () => {
      if (this.#arrivals.delete(socket)) this.#onClosed(id);
    });

    router.accept(socket);
  }

  #serveHttp2(stream: ByteStream, routed: Routed & Pick<ListenerSettings, "bodySizeMax">): void {
    const { raw, socket, isPlain, bodySizeMax } = routed;
    const id = this.#open(raw, {
      protocol: "http2",
      isPlain,
      peer: stream.peer,
      expiresMs: connectionExpiryMs(socket),
    });
    if (id === undefined) return stream.destroy();

    const connection = new ForwardingConnection(this.#channel, { id, stream, onClosed: () => this.#onClosed(id) });
    this.#http2.set(id, connection);
    this.#server.accept(connection, bodySizeMax);
  }

  #relayHttp1({ raw, socket, isPlain }: Routed): void {
    const stream = new NodeByteStream(socket, { isDirect: true });
    const id = this.#open(raw, { protocol: "http1", isPlain, peer: stream.peer });
    if (id === undefined) return stream.destroy();

    const relay = new Http1Relay(this.#channel, { id, socket, stream });
    this.#http1.set(id, relay);
    relay.start(() => this.#onClosed(id));
  }

  /** Announces a connection to the main thread, and returns its ID; undefined if it has closed meanwhile. */
  #open(raw: Socket, opening: Opening): number | undefined {
    const id = this.#arrivals.get(raw);
    if (id === undefined) return undefined;

    this.#arrivals.delete(raw);
    this.#channel.send({ scope: "connection", kind: "open", id, ...opening });
    return id;
  }

  #onClosed(id: number): void {
    this.#http1.delete(id);
    this.#http2.delete(id);
    this.#channel.send({ scope: "connection", kind: "closed", id });
  }
}
