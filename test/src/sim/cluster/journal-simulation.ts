/**
 * The database of a schedule that runs on a journal in place of Raft, and its faults: slow, lost and late statements,
 * lost responses, lost hints (notifications of new entries), and servers that are cut off. Some schedules end with a
 * failover that loses the journal's last entries.
 */

import { PutRequest } from "@etcd-ts/proto";
import type { JournalDatabase } from "@etcd-ts/server/testing";
import {
  JournalError,
  type JournalLink,
  JournalUnavailableError,
  MemoryJournal,
  openSha256,
  SeededRandom,
} from "@etcd-ts/server/testing";
import type { Excuse } from "../checks/excuses.ts";
import type { Step } from "../models/schedule/step.ts";
import type { Weather } from "./network.ts";
import type { Life, SimulatedHost } from "./simulated-host.ts";
import type { World } from "./world.ts";

/** The PostgreSQL adapter's timeout, after which a statement's outcome is unknown. */
const silenceMs = 3_000;
/** The baseline fault rates: one in a hundred statements, responses and hints is lost. */
const calm: Weather = { lossShare: 10, duplicateShare: 0, delayMs: 0 };

const unreachable: Excuse = {
  name: "no start without the database",
  errorClass: JournalError,
  message: /^cannot open the journal.*the connection was lost/,
};
const lostTail: Excuse = {
  name: "exit after a lossy failover",
  errorClass: JournalError,
  message: /entries were lost or replaced/,
};

/** The world and the hosts that a `JournalSimulation` acts on. */
export interface JournalSimulationParts {
  readonly world: World;
  readonly seed: number;
  hosts(): readonly SimulatedHost[];
  complain(text: string): void;
}

/**
 * Connects servers to one fake database. It injects database faults where a Raft schedule would have peer network
 * faults.
 */
export class JournalSimulation {
  readonly #parts: JournalSimulationParts;
  readonly #random: SeededRandom;
  readonly #journal: MemoryJournal;
  readonly #cutUntilMs = new Map<number, number>();
  #weather = calm;
  #isHealed = false;
  #hasLostTail = false;

  constructor(parts: JournalSimulationParts) {
    this.#parts = parts;
    this.#random = new SeededRandom(parts.seed * 3 + 9_000_000);
    this.#journal = new MemoryJournal({ clock: parts.world.clock, openDigest: openSha256 });
  }

  /** Returns the database connection of a new process of a host. */
  connect(index: number, life: Life): JournalDatabase {
    return this.#journal.connect(this.#linkOf(index, life));
  }

  /** Returns the errors with which a member may exit in its current state, without the exit counting as a violation. */
  excuses(life: Life): Excuse[] {
    const excuses = life.member === undefined ? [unreachable] : [];
    return this.#hasLostTail ? [...excuses, lostTail] : excuses;
  }

  /**
   * Runs a step if it behaves differently on a journal than on Raft, and returns true. Returns false for all other
   * steps.
   */
  do({ what, host: index }: Step): boolean {
    const { world, hosts } = this.#parts;
    if (what.kind === "place" || what.kind === "damage") hosts()[index]!.wipe();
    else if (what.kind === "partition") {
      // Cut each link's source host off from the database. So a partition that cuts both directions between two sides
      // takes the database down for all hosts.
      for (const [from] of what.links) this.#cutUntilMs.set(from, world.clock.nowMs() + what.forMs);
    } else if (what.kind === "weather") {
      this.#weather = what.weather;
      world.clock.setTimer(what.forMs, () => {
        this.#weather = calm;
      });
    } else return false;
    return true;
  }

  /** Ends all faults of the database and its connections. */
  heal(): void {
    this.#isHealed = true;
  }

  /**
   * Rolls the database back to before an acknowledged write, while the server that acknowledged it is frozen or
   * restarting. Then lets the other servers overwrite the lost entries. In the end, every server must have stopped
   * serving.
   */
  async loseTail(): Promise<void> {
    const { world, hosts, complain } = this.#parts;
    const pass = (ms: number) => world.runUntil(world.clock.nowMs() + ms);
    const witness = hosts()[this.#random.below(hosts().length)]!;
    const others = hosts().filter((host) => host !== witness);
    const standby = structuredClone(this.#journal.tables);
    for (const host of others) host.pause(1_600);
    let isAcknowledged = false;
    put(witness, (error) => {
      isAcknowledged = error === undefined;
    });
    // Wait long enough for the acknowledging server to commit its store, so that the write survives a crash.
    await pass(1_500);
    if (!isAcknowledged) return complain("a write before the failover was not acknowledged");
    if (this.#random.below(2) === 0) witness.pause(1_000);
    else witness.crash("kill", 1_000);
    this.#journal.tables = standby;
    this.#hasLostTail = true;
    await pass(200);
    // Send at most three writes, so that no checkpoint replaces the diverged entries before the acknowledging server
    // has read them.
    for (let count = this.#random.below(4); count > 0 && others.length > 0; count--) put(others[0]!, () => {});
    await pass(5_000);
    if (hosts().some(({ life }) => life?.serving === true)) complain("a server serves although entries were lost");
  }

  #linkOf(index: number, life: Life): JournalLink {
    const carryHint = (deliver: () => void) => {
      if (!this.#isLost(index)) life.clock.setTimer(this.#delayMs(), deliver);
    };
    // Every third server is behind a connection pooler, and so receives no hints (notifications of new entries).
    return {
      carry: (operation) => this.#carry(operation, { index, life }),
      carryHint: index % 3 === 2 ? undefined : carryHint,
    };
  }

  #carry<T>(operation: () => T, { index, life }: { readonly index: number; readonly life: Life }): Promise<T> {
    const { clock } = this.#parts.world;
    return new Promise((resolve, reject) => {
      if (life.clock.dead) return;
      const fail = () => {
        const afterMs = this.#random.below(4) === 0 ? silenceMs : this.#delayMs();
        life.clock.setTimer(afterMs, () => reject(new JournalUnavailableError("the connection was lost")));
      };
      if (this.#isLost(index)) {
        // A statement that the server considers lost may still reach the database, even after the server has retried
        // it.
        if (this.#random.below(2) === 0)
          clock.setTimer(this.#random.below(silenceMs), () => void this.#late(operation, life));
        return fail();
      }
      clock.setTimer(this.#delayMs(), () => {
        const result = operation();
        if (this.#isLost(index)) fail();
        else life.clock.setTimer(this.#delayMs(), () => resolve(result));
      });
    });
  }

  /**
   * Runs a delayed SQL statement, unless its process has died. A dead process's statement would look like a duplicate
   * server's heartbeat.
   */
  #late(operation: () => unknown, life: Life): void {
    if (!life.clock.dead) operation();
  }

  #isLost(index: number): boolean {
    if (this.#isHealed) return false;
    const isCut = this.#parts.world.clock.nowMs() < (this.#cutUntilMs.get(index) ?? 0);
    return isCut || this.#random.below(1_000) < this.#weather.lossShare;
  }

  #delayMs(): number {
    const extraMs = this.#isHealed || this.#weather.delayMs === 0 ? 0 : this.#random.below(this.#weather.delayMs);
    return 0.2 + this.#random.below(1_000) / 1_024 + extraMs;
  }
}

function put({ life }: SimulatedHost, done: (error: Error | undefined) => void): void {
  const request = PutRequest.encode(PutRequest.create({ key: Uint8Array.of(1) }));
  const root = { username: "root", authRevision: life?.member?.auth.store.revision ?? 0 };
  life?.clock.enter(() => life.member?.propose("put", request, done, { by: root }));
}
