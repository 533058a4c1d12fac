/**
 * The members of one in-process cluster, together with their in-memory clients. Stopping the group stops all of them.
 */
import { type ClientPorts, type ClockJumps, EtcdClient, type Target } from "@etcd-ts/client";
import type { EmbeddedMember, EmbeddedOptions, EmbeddedWorld } from "@etcd-ts/server";
import { emitWarning } from "./adapters/index.ts";
import { ClusterFaults } from "./cluster-faults.ts";
import type { ClusterMember } from "./cluster-member.ts";
import { RestartableMember } from "./restartable-member.ts";
import type { LocalClientOptions } from "./server-options.ts";

/** The limit on the name of an actor, which every audit line of its client repeats. */
const actorLengthMax = 256;

/** How many times `advance` waits a millisecond for grants in flight. A busy client may always have one. */
const grantWaitsMax = 200;

type JumpListener = Parameters<ClockJumps["subscribe"]>[0];

/** Starts, clones and stops the members of an embedded cluster, and creates their clients. */
export class MemberGroup {
  /** The public handles of the members, in member order. */
  readonly handles: readonly ClusterMember[];
  readonly #world: EmbeddedWorld;
  readonly #faults: ClusterFaults;
  readonly #members: readonly RestartableMember[];
  /** The clients that are open, or are still releasing their locks. */
  readonly #clients = new Set<EtcdClient>();
  readonly #created = new WeakSet<EtcdClient>();
  /** Map from the listener of each open client to the members that the client connects to. */
  readonly #jumpListeners = new Map<JumpListener, readonly RestartableMember[]>();

  private constructor(world: EmbeddedWorld, members: readonly RestartableMember[]) {
    this.#world = world;
    this.#members = members;
    this.#faults = new ClusterFaults(world, members);
    this.handles = members.map((member) => this.#handleOf(member));
  }

  /** Starts all members concurrently. If one fails to start, stops the others and rejects. */
  static async start(all: readonly EmbeddedOptions[]): Promise<MemberGroup> {
    // Imported lazily, so that programs which only use the client do not load the server.
    const { EmbeddedWorld, startEmbedded } = await import("@etcd-ts/server").catch(explainMissingServer);
    const world = new EmbeddedWorld();
    const start = (options: EmbeddedOptions) => startEmbedded(world, { ...options, warn: options.warn ?? emitWarning });
    const members = all.map((options) => new RestartableMember(options, start));

    try {
      await Promise.all(members.map((member) => member.start()));
    } catch (error) {
      await Promise.all(members.map((member) => member.stop()));
      world.clock.end();
      throw error;
    }
    return new MemberGroup(world, members);
  }

  /** The handle of the member that leads a quorum, if there is one. */
  get leader(): ClusterMember | undefined {
    const { leader } = this.#faults;
    return leader && this.handles[this.#members.indexOf(leader)];
  }

  /** The client URLs that the members listen on, in member order. */
  get urls(): string[] {
    return this.#members.flatMap(({ latest }) => latest.urls);
  }

  /** Returns a client that connects in memory. Stopping the group closes it. */
  client(given?: LocalClientOptions, members = this.#members): EtcdClient {
    const { actor, ...options } = given ?? {};
    if (actor !== undefined && (typeof actor !== "string" || actor.length > actorLengthMax))
      throw new TypeError(`actor must be a string of at most ${actorLengthMax} characters`);

    const onWarning = options.onWarning ?? members[0]?.options.warn;
    const warn = onWarning ?? emitWarning;
    for (const name of ["endpoints", "tls", "ports"]) {
      if (Reflect.get(options, name) !== undefined) warn(`client() ignores ${name}: it connects in memory`);
    }

    const endpoints = members.flatMap(({ latest }) => latest.member.options.advertiseClientUrls.slice(0, 1));
    // Look at the client's own members first, because flags can make all members advertise the same URL.
    const candidates = [...members, ...this.#members];
    const transport: ClientPorts["transport"] = {
      connect: async (target) => memberAt(target, candidates).connect(actor),
    };
    const client = new EtcdClient({
      ...options,
      ...(onWarning && { onWarning }),
      endpoints,
      ports: { transport, clockJumps: this.#clockJumpsFor(members), dateMs: () => this.#world.clock.wallMs() },
    });

    this.#created.add(client);
    this.#clients.add(client);
    void new Promise<void>((resolve) => client.onClose(resolve))
      .then(() => client.close())
      .then(() => this.#clients.delete(client));
    return client;
  }

  /** Closes one of this group's clients without revoking its leases. */
  async crash(client: EtcdClient): Promise<void> {
    if (!this.#created.has(client)) throw new TypeError("crash() takes a client that this server's client() returned");
    await client.crash();
  }

  /** Starts an independent group with a copy of the current data. Members that listen get free ports. */
  async clone(): Promise<MemberGroup> {
    this.#refuseOnJournal("clone() would share the database");

    const copies = this.#members.map((member) => ({ ...member.options, data: member.copyData() }));
    if (copies.some(({ data }) => data === undefined))
      throw new Error("only servers whose data is in memory can be cloned: start this one without dataDir");
    return MemberGroup.start(
      copies.map((copy) => ({ ...copy, ...(copy.listen && { listen: onFreePort(copy.listen) }) })),
    );
  }

  /** Advances the members' clock by `byMs` without waiting, and then updates the leases of the clients. */
  async advance(byMs: number, { keepAlive }: { readonly keepAlive: boolean }): Promise<void> {
    this.#refuseOnJournal("advance() cannot move the database's clock");

    // A lease that the leader has granted would expire if its client did not know of it yet.
    for (let waits = 0; keepAlive && waits < grantWaitsMax; waits++) {
      if (!this.#renewals().some(({ isGranting }) => isGranting)) break;
      await new Promise<void>((resolve) => this.#world.connectionClock.setTimer(1, resolve));
    }

    // One extension has the effect of all the renewals in that time, which for hours would be thousands.
    const spared = new Set(keepAlive ? this.#renewals().flatMap(({ ids }) => ids) : []);
    const lessor = this.#faults.leader?.latest.member.lessor;
    for (const id of spared) lessor?.postpone(id, byMs);

    await this.#world.leap(
      byMs,
      this.#members.map(({ latest }) => latest.member),
    );
    await Promise.all([...this.#jumpListeners.keys()].map((listener) => listener(byMs, spared)));
  }

  /** Closes all clients, stops the members, and cancels their timers. */
  async stop(): Promise<void> {
    this.#faults.close();

    const closing = [...this.#clients].map((client) => client.close());
    this.#clients.clear();
    await Promise.all(closing);
    await Promise.all(this.#members.map((member) => member.stop()));
    this.#world.clock.end();
  }

  #clockJumpsFor(members: readonly RestartableMember[]): ClockJumps {
    return {
      subscribe: (listener) => {
        this.#jumpListeners.set(listener, members);
        return () => this.#jumpListeners.delete(listener);
      },
      // Ask the leader directly, because a client's own member may be stopped or isolated.
      timeToLive: (id) => {
        const lessor = this.#faults.leader?.latest.member.lessor;
        return lessor && (lessor.timeToLive(id)?.ttl ?? -1);
      },
    };
  }

  /** Returns the leases that each open client renews, except for clients that are cut off from the leader. */
  #renewals() {
    return [...this.#jumpListeners]
      .filter(([, members]) => members.some((member) => this.#faults.reachesLeader(member)))
      .flatMap(([listener]) => listener.renewals());
  }

  #refuseOnJournal(problem: string): void {
    if (!this.#members.some(({ usesJournal }) => usesJournal)) return;
    throw new Error(`${problem}: in tests, start the server without the option postgres`);
  }

  #handleOf(member: RestartableMember): ClusterMember {
    const faults = this.#faults;

    return {
      name: member.latest.member.options.name,
      urls: member.latest.urls,
      get isRunning() {
        return member.isRunning;
      },
      client: (clientOptions) => this.client(clientOptions, [member]),
      stop: () => faults.stop(member),
      restart: () => faults.restart(member),
      isolate: () => faults.setIsolated(member, true),
      reconnect: () => faults.setIsolated(member, false),
    };
  }
}

function explainMissingServer(cause: Error): never {
  throw new Error(
    `EtcdServer cannot load its server: ${cause.message}. The package etcd-ts must be installed for this platform ` +
      "where the program runs. With Next.js, list it under serverExternalPackages",
    { cause },
  );
}

/** Finds a member by any of its listen or advertised client URLs. */
function memberAt({ url }: Target, members: readonly RestartableMember[]): EmbeddedMember {
  const found = members.find(
    ({ latest }) => latest.urls.includes(url) || latest.member.options.advertiseClientUrls.includes(url),
  );
  if (found === undefined) throw new Error(`no member of this process is at ${url}`);
  if (!found.isRunning) throw new Error(`the member at ${url} is stopped`);
  return found.latest;
}

function onFreePort(listen: string): string {
  return listen.replace(/\d*$/, "0");
}
