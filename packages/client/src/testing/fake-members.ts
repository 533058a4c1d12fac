/**
 * Fake members for tests: in-memory gRPC servers with scripted responses, and a transport that connects to them by host
 * name.
 */
import { type ByteStream, GrpcServer, streamPair, type WireClock } from "@etcd-ts/wire";
import { NodeClock } from "@etcd-ts/wire/node";
import type { ClientPorts, Target } from "../ports/index.ts";

/** Fake servers by host name. Connections to any other host are refused. */
export class FakeMembers {
  readonly clock: WireClock;
  readonly #servers = new Map<string, GrpcServer>();
  #streams: { readonly host: string; readonly end: ByteStream }[] = [];
  /** The host of every connection attempt, in order. */
  readonly asked: string[] = [];

  constructor(clock: WireClock = new NodeClock()) {
    this.clock = clock;
  }

  /** Adds a member; `setUp` registers its method handlers. */
  add(host: string, setUp: (server: GrpcServer) => void): void {
    const server = new GrpcServer({ clock: this.clock });
    setUp(server);
    this.#servers.set(host, server);
  }

  /** Removes a member and closes its connections. */
  remove(host: string): void {
    this.#servers.delete(host);
    this.cut(host);
  }

  /** Closes a member's connections. The member still accepts new ones. */
  cut(host: string): void {
    for (const { end } of this.#streams.filter((stream) => stream.host === host)) end.destroy();
    this.#streams = this.#streams.filter((stream) => stream.host !== host);
  }

  /** Client ports that connect to these members. `random` always returns 0, so the first endpoint is preferred. */
  get ports(): ClientPorts {
    return { clock: this.clock, random: () => 0, transport: { connect: (target) => this.#connect(target) } };
  }

  #connect({ host }: Target): Promise<ByteStream> {
    this.asked.push(host);
    const server = this.#servers.get(host);
    if (server === undefined) return Promise.reject(new Error("connection refused"));
    const [near, far] = streamPair(this.clock, host);
    this.#streams.push({ host, end: far });
    server.accept(far);
    return Promise.resolve(near);
  }
}
