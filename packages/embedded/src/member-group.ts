/**
 * Members that make up one cluster in this process, with the clients that talk to them here. Whoever stops the group ends all of it.
 */
import { type ClientPorts, EtcdClient, type Target } from "@etcd-ts/client";
import type { EmbeddedMember, EmbeddedOptions, EmbeddedWorld } from "@etcd-ts/server";
import type { LocalClientOptions } from "./server-options.ts";

/** One member with the settings that it, and every copy of it, is started with. */
interface Started {
  readonly options: EmbeddedOptions;
  readonly running: EmbeddedMember;
}

/** See the top of this file. */
export class MemberGroup {
  readonly #world: EmbeddedWorld;
  readonly #members: readonly Started[];
  readonly #clients = new Set<EtcdClient>();

  private constructor(world: EmbeddedWorld, members: readonly Started[]) {
    this.#world = world;
    this.#members = members;
  }

  /** Starts all members together; rejects, with none left running, when one cannot start. */
  static async start(all: readonly EmbeddedOptions[]): Promise<MemberGroup> {
    // Only now, so that programs which merely connect to a cluster do not load a server.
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

  /** URLs that other processes connect to, member by member. */
  get urls(): string[] {
    return this.#members.flatMap(({ running }) => running.urls);
  }

  /** Returns a client that needs no socket; it is closed with the group at the latest. */
  client(options: LocalClientOptions = {}): EtcdClient {
    const endpoints = this.#members.flatMap(({ running }) => running.member.options.advertiseClientUrls.slice(0, 1));
    const transport: ClientPorts["transport"] = { connect: async (target) => this.#memberAt(target).connect() };
    const client = new EtcdClient({ ...options, endpoints, ports: { transport } });
    this.#clients.add(client);
    return client;
  }

  /** Starts an independent group with the data of this moment, on free ports where this one listens. */
  async clone(): Promise<MemberGroup> {
    const copies = this.#members.map(({ options, running }) => ({ ...options, data: running.copyData() }));
    if (copies.some(({ data }) => data === undefined))
      throw new Error("only servers whose data is in memory can be cloned: start this one without dataDir");
    return MemberGroup.start(
      copies.map((copy) => ({ ...copy, ...(copy.listen && { listen: onFreePort(copy.listen) }) })),
    );
  }

  /** Lets this much time pass at once for the members. */
  advance(byMs: number): Promise<void> {
    return this.#world.leap(
      byMs,
      this.#members.map(({ running }) => running.member),
    );
  }

  /** Ends the members and all clients; nothing of them waits for a time any more. */
  async stop(): Promise<void> {
    for (const client of this.#clients) client.close();
    this.#clients.clear();
    await Promise.all(this.#members.map(({ running }) => running.stop()));
    this.#world.clock.end();
  }

  /** Finds a member by any URL that it is known by. */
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
