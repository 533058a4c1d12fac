/** The members of one in-process cluster, together with their in-memory clients. Stopping the group stops all of them. */
import { type ClientPorts, type ClockJumps, EtcdClient, type Target } from "@etcd-ts/client";
import type { EmbeddedMember, EmbeddedOptions, EmbeddedWorld } from "@etcd-ts/server";
import type { LocalClientOptions } from "./server-options.ts";

/** A running member and the options that it, and any clone of it, is started with. */
interface Started {
  readonly options: EmbeddedOptions;
  readonly running: EmbeddedMember;
}

/** Starts, clones and stops the members of an embedded cluster, and creates their clients. */
export class MemberGroup {
  readonly #world: EmbeddedWorld;
  readonly #members: readonly Started[];
  readonly #clients = new Set<EtcdClient>();
  readonly #jumpListeners = new Set<(byMs: number) => Promise<void>>();
  readonly #clockJumps: ClockJumps = {
    subscribe: (listener) => {
      this.#jumpListeners.add(listener);
      return () => this.#jumpListeners.delete(listener);
    },
  };

  private constructor(world: EmbeddedWorld, members: readonly Started[]) {
    this.#world = world;
    this.#members = members;
  }

  /** Starts all members concurrently. If one fails to start, stops the others and rejects. */
  static async start(all: readonly EmbeddedOptions[]): Promise<MemberGroup> {
    // Imported lazily, so that programs which only use the client do not load the server.
    const { EmbeddedWorld, startEmbedded } = await import("@etcd-ts/server");
    const world = new EmbeddedWorld();
    const outcomes = await Promise.allSettled(all.map((options) => startEmbedded(world, options)));
    const running = outcomes.flatMap((outcome) => (outcome.status === "fulfilled" ? [outcome.value] : []));
    const failed = outcomes.find((outcome) => outcome.status === "rejected");
    if (failed !== undefined) {
      await Promise.all(running.map((member) => member.stop()));
      world.clock.end();
      throw failed.reason;
    }
    return new MemberGroup(
      world,
      running.map((member, at) => ({ options: all[at]!, running: member })),
    );
  }

  /** The client URLs that the members listen on, in member order. */
  get urls(): string[] {
    return this.#members.flatMap(({ running }) => running.urls);
  }

  /** Returns a client that connects in memory. Stopping the group closes it. */
  client(options: LocalClientOptions = {}): EtcdClient {
    const endpoints = this.#members.flatMap(({ running }) => running.member.options.advertiseClientUrls.slice(0, 1));
    const transport: ClientPorts["transport"] = { connect: async (target) => this.#memberAt(target).connect() };
    const client = new EtcdClient({ ...options, endpoints, ports: { transport, clockJumps: this.#clockJumps } });
    this.#clients.add(client);
    return client;
  }

  /** Starts an independent group with a copy of the current data. Members that listen get free ports. */
  async clone(): Promise<MemberGroup> {
    const copies = this.#members.map(({ options, running }) => ({ ...options, data: running.copyData() }));
    if (copies.some(({ data }) => data === undefined))
      throw new Error("only servers whose data is in memory can be cloned: start this one without dataDir");
    return MemberGroup.start(
      copies.map((copy) => ({ ...copy, ...(copy.listen && { listen: onFreePort(copy.listen) }) })),
    );
  }

  /** Advances the members' clock by `byMs` without waiting, and then updates the leases of the clients. */
  async advance(byMs: number): Promise<void> {
    await this.#world.leap(
      byMs,
      this.#members.map(({ running }) => running.member),
    );
    await Promise.all([...this.#jumpListeners].map((listener) => listener(byMs)));
  }

  /** Closes all clients, stops the members, and cancels their timers. */
  async stop(): Promise<void> {
    const closing = [...this.#clients].map((client) => client.close());
    this.#clients.clear();
    await Promise.all(closing);
    await Promise.all(this.#members.map(({ running }) => running.stop()));
    this.#world.clock.end();
  }

  /** Finds a member by any of its listen or advertised client URLs. */
  #memberAt({ url }: Target): EmbeddedMember {
    const found = this.#members.find(
      ({ running }) => running.urls.includes(url) || running.member.options.advertiseClientUrls.includes(url),
    );
    if (found === undefined) throw new Error(`no member of this process is at ${url}`);
    return found.running;
  }
}

function onFreePort(listen: string): string {
  return listen.replace(/\d*$/, "0");
}
