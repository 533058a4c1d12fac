/**
 * The v2 part of a simulation: its clients, its watches, and direct samples of the members. `simulate.ts` notifies it
 * of host events.
 */
import type { Member } from "@etcd-ts/server";
import type { V2Dump, V2EventJson, V2History, V2StoredNode } from "../checks/v2/v2-history.ts";
import type { Life, SimulatedHost } from "../cluster/simulated-host.ts";
import type { World } from "../cluster/world.ts";
import { V2Clients } from "./v2-clients.ts";
import type { V2Spec } from "./v2-plan.ts";
import { V2WatchClient } from "./v2-watch-client.ts";

const sampleEveryMs = 100;
/**
 * The number of v2 indexes between two dumps of a member's event history. A history holds 1,000 events, so none is
 * missed.
 */
const dumpEveryIndexes = 300;
/** Maximum time for which a v2 node may outlive its TTL in a healthy cluster. */
const overdueMs = 2_000;
const decoder = new TextDecoder();

/** The world, hosts and dialect that the v2 part shares with the main simulation. */
export interface V2Parts {
  readonly world: World;
  readonly hosts: readonly SimulatedHost[];
  readonly dialect: string;
}

export class V2Simulation {
  readonly history: V2History;
  readonly #parts: V2Parts;
  readonly #clients: V2Clients;
  readonly #watches: { readonly client: V2WatchClient; readonly host: number }[] = [];
  #dumpedIndex = 0;

  constructor(parts: V2Parts) {
    this.#parts = parts;
    const { world, dialect } = parts;
    this.history = { beginMs: world.clock.wallMs(), dialect, calls: [], watches: [], samples: [], dumps: [] };
    this.#clients = new V2Clients(world, this.history);
    this.#sampleLater();
  }

  /** Sends the request of a step, or opens its watch. */
  do(spec: V2Spec, { host: index, step }: { host: number; step: number }): void {
    const target = { host: this.#parts.hosts[index]!, index, step };
    switch (spec.kind) {
      case "v2":
        return this.#clients.send(spec, target);
      case "v2flood":
        return this.#clients.flood(spec.count, target);
      case "v2watch": {
        const { world } = this.#parts;
        const client = new V2WatchClient({
          world,
          history: this.history,
          clients: this.#clients,
          spec,
          step,
          host: index,
        });
        this.#watches.push({ client, host: index });
        const { life } = target.host;
        if (life?.serving === true) client.open(life);
        return;
      }
      default:
        return spec satisfies never;
    }
  }

  /** Opens the v2 watches of a host that has started serving. */
  serving(index: number, life: Life): void {
    for (const { client, host } of this.#watches) if (host === index) client.open(life);
  }

  /** Disconnects the v2 watches of a host whose process has ended. */
  ended(index: number): void {
    for (const { client, host } of this.#watches) if (host === index) client.drop();
  }

  /** Sends a local and a quorum read of all keys to every member. */
  readEverything(): void {
    const read = { method: "GET", key: "/", form: { recursive: "true" } } as const;
    for (const [index, host] of this.#parts.hosts.entries()) {
      const target = { host, index, step: -1 };
      this.#clients.ask(read, target);
      this.#clients.ask({ ...read, form: { recursive: "true", quorum: "true" } }, target);
    }
  }

  /** Dumps the tree of every running member. */
  dumpEverything(calm: boolean): void {
    for (const index of this.#parts.hosts.keys()) this.#keep(this.#dump(index, calm));
  }

  /**
   * Counts the nodes that members still hold `overdueMs` after their expiration. Call it only while there are no
   * faults.
   */
  overdue(): number {
    const { world, hosts } = this.#parts;
    const slowest = Math.min(
      0,
      ...hosts.map(({ life }) => (life === undefined ? 0 : life.clock.wallMs() - world.clock.wallMs())),
    );
    const endMs = world.clock.wallMs() + slowest - overdueMs;
    let count = 0;
    for (const { life } of hosts) {
      if (life?.member === undefined) continue;
      for (const { ExpireTime } of nodesOf(stateOf(life.member).Root)) {
        const expiresMs = Date.parse(ExpireTime);
        if (expiresMs > 0 && expiresMs <= endMs) count++;
      }
    }
    return count;
  }

  /** Records a `V2Sample` of every running member's state. */
  sample(): void {
    const { world, hosts } = this.#parts;
    const at = world.nextSequence();
    const ms = world.clock.nowMs();
    let highest = 0;
    for (const [host, { life }] of hosts.entries()) {
      const member = life?.member;
      if (life === undefined || member === undefined) continue;
      const { index } = member.v2;
      const offsetMs = Math.ceil(life.clock.wallMs() - world.clock.wallMs());
      this.history.samples.push({
        at,
        ms,
        host,
        life: life.number,
        index,
        term: member.term,
        leads: member.isLeader,
        resumeCount: life.clock.resumeCount,
        offsetMs,
      });
      if (index - this.#dumpedIndex >= dumpEveryIndexes && index > highest) highest = index;
    }
    if (highest === 0) return;
    this.#dumpedIndex = highest;
    const host = hosts.findIndex(({ life }) => life?.member?.v2.index === highest);
    this.#keep(this.#dump(host, false));
  }

  #sampleLater(): void {
    this.#parts.world.clock.setTimer(sampleEveryMs, () => {
      this.sample();
      this.#sampleLater();
    });
  }

  #keep(dump: V2Dump | undefined): void {
    if (dump !== undefined) this.history.dumps.push(dump);
  }

  #dump(host: number, calm: boolean): V2Dump | undefined {
    const { world, hosts } = this.#parts;
    const life = hosts[host]?.life;
    if (life?.member === undefined) return undefined;
    const { Root: root, CurrentIndex: index, WatcherHub } = stateOf(life.member);
    const { Events, Front, Size, Capacity } = WatcherHub.EventHistory.Queue;
    const events = Array.from({ length: Size }, (_, i) => Events[(Front + i) % Capacity]!);
    const at = world.nextSequence();
    return { at, ms: world.clock.nowMs(), host, life: life.number, calm, index, root, events };
  }
}

interface StoredState {
  readonly Root: V2StoredNode;
  readonly CurrentIndex: number;
  readonly WatcherHub: {
    readonly EventHistory: {
      readonly Queue: {
        readonly Events: readonly (V2EventJson | null)[];
        readonly Front: number;
        readonly Size: number;
        readonly Capacity: number;
      };
    };
  };
}

function stateOf({ v2 }: Member): StoredState {
  return JSON.parse(decoder.decode(v2.encodeSnapshot())) as StoredState;
}

/** Yields a stored node and all its descendants. */
export function* nodesOf(node: V2StoredNode): Generator<V2StoredNode> {
  yield node;
  for (const child of Object.values(node.Children ?? {})) yield* nodesOf(child);
}
