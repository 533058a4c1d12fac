/**
 * The databases and servers of the journal's operator model. The servers run the real start on fake I/O, and can be
 * copied, killed or pointed at the wrong database.
 */

import { KeyValue, PutRequest, RangeRequest } from "@etcd-ts/proto";
import type { Member } from "@etcd-ts/server";
import {
  FakeDisk,
  type JournalDatabase,
  JournalError,
  JournalUnavailableError,
  MemoryBackend,
  MemoryDisk,
  MemoryJournal,
  noPeers,
  openSha256,
  type SeededRandom,
} from "@etcd-ts/server/testing";
import { bugReportingLogger, describeError } from "../../checks/bugs.ts";
import type { Excuse } from "../../checks/excuses.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { memberOptions } from "../../cluster/member-options.ts";
import type { World } from "../../cluster/world.ts";
import { dataDir, journalConfig, type Settings } from "../../host/config-of.ts";
import { ProcessClock } from "../../host/process-clock.ts";
import type { ProcessMutation } from "../../host/process-mutation.ts";
import { ServerProcess } from "../../host/server-process.ts";

const baseConfig = {
  ...journalConfig,
  ...memberOptions({ bootstrapMembers: 1, snapshotCount: 60, tickAdvance: true, preVote: true }, 0),
};
const identityPath = `${dataDir}/member/journal`;
const allKeys = RangeRequest.create({
  key: new TextEncoder().encode("key-"),
  rangeEnd: new TextEncoder().encode("key."),
});
const textOf = (bytes: Uint8Array) => new TextDecoder().decode(bytes);

/**
 * Time after connecting from which a server must keep running if a copy of it starts. It is two election timeouts, plus
 * time to register.
 */
const establishedAfterMs = 2 * baseConfig.electionMs + 100;

const strayExit: Excuse = { name: "exit of a copied or misdirected server", errorClass: JournalError };
const rewindExit: Excuse = { name: "exit after a rewind", errorClass: JournalError, message: /lost entries/ };
const outageExit: Excuse = {
  name: "no start without the database",
  errorClass: JournalError,
  message: /^cannot open the journal.*the database is down/,
};
/**
 * A tolerated exit: when two processes start with the same ID at about the same time, neither can determine which is
 * the original.
 */
const tieExit: Excuse = {
  name: "exit of an original that started together with its copy",
  errorClass: JournalError,
  message: /^another server has started/,
};

/** A deliberate defect of every server, which the model must report. */
export interface JournalMutation extends ProcessMutation {
  readonly options?: Settings;
  /** Returns the methods to override in the `JournalDatabase` of one process. */
  database?(database: JournalDatabase): Partial<JournalDatabase>;
}

/** The time, randomness and databases that all servers of one schedule share. */
export interface Surroundings {
  readonly world: Cluster;
  readonly random: SeededRandom;
  readonly sites: readonly Site[];
  readonly mutation: JournalMutation | undefined;
  complain(text: string): void;
}

/** A journal URL, and the database behind it. */
export class Site {
  readonly name: string;
  readonly journal: MemoryJournal;
  /** Every key that was committed to this database, or to its source before it was copied. */
  keys = new Set<string>();
  /** Whether the database has lost acknowledged entries. */
  isRewound = false;
  downUntilMs = 0;
  /** The time until which commits fail while reads and heartbeats work, as when the synchronous standby is missing. */
  stalledUntilMs = 0;

  constructor(name: string, world: World) {
    this.name = name;
    this.journal = new MemoryJournal({ clock: world.clock, openDigest: openSha256 });
    this.journal.origin = { tables: name, timeline: 1, startedMs: 0 };
  }
}

/** A machine with a data directory, and the server process on it. */
export class OperatedServer {
  readonly name: string;
  /**
   * The site that the server's database URL points to. It can change while the process runs, as with DNS or a
   * connection pooler.
   */
  site: Site;
  canAppend = true;
  /**
   * Whether the server is a clone, or has been directed to another site since its last wipe. Such a server may exit.
   */
  isStray = false;
  /** The settings of an embedded server. Without them it keeps no timers, like any server of release 1.3. */
  embedded: { readonly acceptsLoss: boolean } | undefined;
  process: ServerProcess | undefined;
  readonly #around: Surroundings;
  /** The server from which this server's data directory was copied, if any. */
  #original: OperatedServer | undefined;
  /** Whether a copy of this server has used the same database during the current process. */
  #hasMetCopy = false;
  /** When the current process first reached a database. */
  #connectedMs: number | undefined;
  #disk: FakeDisk;
  #store = new MemoryDisk();

  constructor(around: Surroundings, { name, site }: { readonly name: string; readonly site: Site }) {
    this.#around = around;
    this.name = name;
    this.site = site;
    this.#disk = new FakeDisk({ random: around.random });
  }

  get clock(): ProcessClock | undefined {
    return this.process?.clock;
  }

  get member(): Member | undefined {
    return this.process?.member;
  }

  /** Whether the server has completed its start. */
  get isReady(): boolean {
    return this.process?.isReady === true;
  }

  get isServing(): boolean {
    return this.member?.serving === true;
  }

  /** The client keys that are in this server's store. */
  get keys(): string[] {
    const result = this.member?.store.range(allKeys);
    return typeof result === "object" && "kvs" in result
      ? result.kvs.map((record) => textOf(KeyValue.decode(record).key))
      : [];
  }

  /** Starts a new server process, after killing the running one, if any. */
  start(initialClusterState: "new" | "existing" = "existing"): void {
    this.kill();
    const { world, random, mutation, complain } = this.#around;
    const clock = new ProcessClock(world.clock);
    this.#hasMetCopy = false;
    this.#connectedMs = undefined;

    const log = bugReportingLogger((text) => {
      if (!clock.dead) complain(text);
    });
    const store = this.#store;

    this.process = new ServerProcess(world, {
      config: { ...baseConfig, name: this.name, initialClusterState, ...mutation?.options },
      clock,
      random,
      log,
      disk: this.#disk,
      openBackend: () => new MemoryBackend({ disk: store }),
      origin: () => ({ network: this.site, data: this }),
      connect: () => {
        const connected = this.#connect(clock);
        const database = { ...connected, ...mutation?.database?.(connected) };
        return { peers: noPeers, journal: { database, embedded: this.embedded && { ...this.embedded, warn() {} } } };
      },
      adaptPorts: (ports) => mutation?.ports?.(ports) ?? ports,
      onMember: (member) => mutation?.member?.(member),
      onError: (error) => {
        if (!world.excuses.accept(error, this.#excuses()))
          complain(`server ${this.name} has exited: ${describeError(error)}`);
      },
      onExit: () => this.kill(),
    });
  }

  kill(): void {
    if (this.process === undefined) return;
    this.process.end();
    this.process = undefined;
    this.#disk = this.#disk.killProcess();
    this.#store = this.#store.copy();
  }

  /** Kills the process, and empties the data directory or replaces it with a copy of another server's. */
  async replaceDirectory(source?: OperatedServer): Promise<void> {
    this.kill();
    this.#disk = new FakeDisk({ random: this.#around.random });
    this.#store = source === undefined ? new MemoryDisk() : source.#store.copy();
    this.#original = source;
    this.isStray = source !== undefined || this.site !== this.#around.sites[0];
    if (source === undefined || (await source.#disk.stat(identityPath)) === undefined) return;
    await this.#disk.mkdir(`${dataDir}/member`);
    this.#disk.place(identityPath, source.#disk.contents(identityPath));
  }

  /** Writes a key, and calls `done` with its revision if the write is acknowledged. */
  put(key: string, done: (revision: number) => void): void {
    const request = PutRequest.encode(PutRequest.create({ key: new TextEncoder().encode(key) }));
    this.member?.propose("put", request, (error, response) => error === undefined && done(response!.header!.revision));
  }

  /**
   * Returns the errors with which the process may exit in its current state, without the exit counting as a violation.
   */
  #excuses(): Excuse[] {
    if (this.isStray) return [strayExit];

    const connectedForMs = this.#around.world.clock.nowMs() - (this.#connectedMs ?? 0);
    const excuses = this.member === undefined ? [outageExit] : [];
    if (this.site.isRewound) excuses.push(rewindExit);
    if (this.#hasMetCopy && connectedForMs < establishedAfterMs) excuses.push(tieExit);
    return excuses;
  }

  /** Returns a `JournalDatabase` that sends each operation to the site that the server's URL currently points to. */
  #connect(clock: ProcessClock): JournalDatabase {
    const portOf = (site: Site) =>
      site.journal.connect({
        carry: (operation) => this.#carry(operation, { site, clock }),
        carryHint: (deliver) => site === this.site && !clock.dead && clock.setTimer(1, deliver),
      });
    const ports = new Map(this.#around.sites.map((site) => [site, portOf(site)]));
    const current = () => ports.get(this.site)!;
    const routed = Object.entries(current()).map(([name, value]) => {
      const route = (...args: unknown[]) => Reflect.apply(Reflect.get(current(), name), undefined, args);
      return [name, typeof value === "function" ? route : value];
    });
    const committing = async <T>(operation: (port: JournalDatabase) => Promise<T>) => {
      if (this.canAppend && clock.nowMs() >= this.site.stalledUntilMs) return operation(current());
      await new Promise<void>((resolve) => clock.setTimer(1, resolve));
      throw new JournalUnavailableError("the commit has failed");
    };
    return {
      ...(Object.fromEntries(routed) as JournalDatabase),
      onHint: (listener) => {
        for (const port of ports.values()) port.onHint(listener);
      },
      probeWrite: () => committing((port) => port.probeWrite()),
      pulse: (heartbeat) => committing((port) => port.pulse(heartbeat)),
      writeTimers: (changes, term) => committing((port) => port.writeTimers(changes, term)),
      append: (request) => committing((port) => port.append(request)),
    };
  }

  /**
   * Runs a database operation after 1 ms. If the operation commits a batch, checks that the server has no keys from
   * another site.
   */
  #carry<T>(operation: () => T, { site, clock }: { readonly site: Site; readonly clock: ProcessClock }): Promise<T> {
    return new Promise((resolve, reject) => {
      clock.setTimer(1, () => {
        if (clock.nowMs() < site.downUntilMs) return reject(new JournalUnavailableError("the database is down"));
        this.#connectedMs ??= clock.nowMs();
        if (this.#original?.site === site) this.#original.#hasMetCopy = true;

        const last = site.journal.tables.batches.at(-1);
        try {
          resolve(operation());
        } catch (error) {
          reject(error);
        }
        const batch = site.journal.tables.batches.at(-1);
        if (batch !== undefined && batch !== last) this.#onCommitted(site, batch.data);
      });
    });
  }

  #onCommitted(site: Site, data: Uint8Array): void {
    const foreign = this.keys.find((key) => !site.keys.has(key));
    if (foreign !== undefined)
      this.#around.complain(`clusters merge: ${this.name} commits to ${site.name}, which never had its ${foreign}`);
    for (const key of textOf(data).match(/key-\d{4}/g) ?? []) site.keys.add(key);
  }
}
