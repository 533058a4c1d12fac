/** The sockets of an I/O thread: TLS and protocol detection, then HTTP/2 goes to its `ThreadServer` and HTTP/1.1 is relayed as bytes. */
import type { Socket } from "node:net";
import type { ByteStream } from "@etcd-ts/wire";
import { NodeByteStream } from "@etcd-ts/wire/node";
import type { Clock, Logger } from "../../../ports/index.ts";
import { ConnectionRouter, type RouterTargets } from "../../http/connection-router.ts";
import { TlsContext } from "../../tls/tls-context.ts";
import { Channel, type ChannelMemory, kept, SendWindow } from "../channel/channel.ts";
import type { ThreadRecord } from "../channel/ring.ts";
import {
  connectionKinds,
  encodeJson,
  type ListenerSettings,
  type Opening,
  requestKinds,
  type ThreadCommand,
  type ThreadSettings,
  threadKinds,
} from "../protocol.ts";
import { ForwardingConnection, ThreadServer } from "./thread-server.ts";

/** The `workerData` with which an I/O thread starts. */
export interface ThreadData {
  readonly memory: ChannelMemory;
  readonly settings: ThreadSettings;
}

const http1WindowBytes = 128 * 1024;

/** The connections of one I/O thread. */
export class ThreadSockets {
  readonly #channel: Channel;
  readonly #server: ThreadServer;
  readonly #ports: { readonly clock: Clock; readonly log: Logger };
  readonly #routers = new Map<number, ConnectionRouter>();
  readonly #contexts = new Map<number, TlsContext>();
  /** The IDs of the sockets that are not yet open. */
  readonly #arrivals = new Map<Socket, number>();
  /** The handler of the records of each open connection. */
  readonly #connections = new Map<number, (record: ThreadRecord) => void>();

  constructor({ memory, settings }: ThreadData, { notify, ...ports }: { clock: Clock; log: Logger; notify(): void }) {
    this.#ports = ports;
    const onRecord = (record: ThreadRecord) =>
      record.kind < requestKinds.call ? this.#connections.get(record.id)?.(record) : this.#server.onRecord(record);
    this.#channel = new Channel(memory, { notify, onRecord });
    this.#server = new ThreadServer(this.#channel, { clock: ports.clock, settings });
    this.#channel.send(threadKinds.started, 0);
  }

  onCommand(command: ThreadCommand): void {
    if (command === 0) this.#channel.poll();
    else if ("settings" in command) this.#setListener(command.listener, command.settings);
    else if ("socket" in command) this.#accept(this.#routers.get(command.listener)!, command);
    else this.#routers.get(command.listener)!.close();
  }

  #setListener(listener: number, { tls: snapshot, allowsPlain, bodySizeMax }: ListenerSettings): void {
    if (snapshot !== undefined) this.#contexts.set(listener, new TlsContext(snapshot, this.#ports.clock));
    if (this.#routers.has(listener)) return;
    const targetsOf = (isPlain: boolean): RouterTargets => ({
      onHttp1: (socket, raw) => this.#relay(socket, { raw, isPlain }),
      onHttp2: (stream, raw) => this.#serve(stream, { raw, isPlain, bodySizeMax }),
    });
    const tls = snapshot && { current: () => this.#contexts.get(listener)! };
    const plainTargets = allowsPlain ? targetsOf(true) : undefined;
    this.#routers.set(listener, new ConnectionRouter({ ...this.#ports, tls, targets: targetsOf(false), plainTargets }));
  }

  #accept(router: ConnectionRouter, { id, socket }: { id: number; socket: Socket }): void {
    this.#arrivals.set(socket, id);
    socket.once("close", () => this.#arrivals.delete(socket) && this.#onClosed(id));
    router.accept(socket);
  }

  /** Announces a connection, and returns its ID; undefined if it has closed meanwhile. */
  #open(raw: Socket, opening: Opening): number | undefined {
    const id = this.#arrivals.get(raw);
    if (this.#arrivals.delete(raw)) this.#channel.send(connectionKinds.open, id!, encodeJson(opening));
    return id;
  }

  #onClosed(id: number): void {
    this.#connections.delete(id);
    this.#channel.send(connectionKinds.close, id);
  }

  #serve(
    stream: ByteStream,
    { raw, isPlain, bodySizeMax }: { raw: Socket; isPlain: boolean; bodySizeMax: number | undefined },
  ): void {
    const id = this.#open(raw, { protocol: "http2", isPlain, peer: stream.peer });
    if (id === undefined) return stream.destroy();
    const connection = new ForwardingConnection(this.#channel, id, { stream, onClosed: () => this.#onClosed(id) });
    this.#connections.set(id, ({ kind }) =>
      kind === connectionKinds.close ? stream.destroy() : connection.onConfirmed(),
    );
    this.#server.accept(connection, bodySizeMax);
  }

  #relay(socket: Socket, { raw, isPlain }: { raw: Socket; isPlain: boolean }): void {
    const channel = this.#channel;
    const stream = new NodeByteStream(socket, { isDirect: true });
    const id = this.#open(raw, { protocol: "http1", isPlain, peer: stream.peer });
    if (id === undefined) return stream.destroy();
    // The main thread decides what follows the end of the input.
    socket.allowHalfOpen = true;
    const window = new SendWindow(channel, { kind: connectionKinds.confirm, id }, http1WindowBytes);
    this.#connections.set(id, ({ kind, payload }) => {
      if (kind === connectionKinds.data) socket.write(kept(payload), () => channel.send(connectionKinds.confirmed, id));
      else if (kind === connectionKinds.end) stream.end();
      else if (kind === connectionKinds.close) stream.destroy();
      else if (window.onConfirmed()) stream.resume();
    });
    stream.attach({
      onBytes: (chunk) => {
        channel.send(connectionKinds.data, id, chunk);
        if (!window.spend(chunk.length)) stream.pause();
      },
      onDrain: () => {},
      onEnd: () => channel.send(connectionKinds.end, id),
      onClose: () => this.#onClosed(id),
    });
  }
}
