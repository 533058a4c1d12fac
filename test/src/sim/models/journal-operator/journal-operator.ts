/**
 * The operator model of the journal. A seeded schedule clones databases and servers, swaps and rewinds the database,
 * wipes and misconfigures servers, and injects kills and outages. `OperatorChecks` checks the invariants after every
 * step.
 */

import { SeededRandom } from "@etcd-ts/server/testing";
import { describeError } from "../../checks/bugs.ts";
import { Cluster } from "../../cluster/cluster.ts";
import { expiredAfterMs, OperatorChecks, type OperatorReport, writableAfterMs } from "./journal-operator-checks.ts";
import { type JournalMutation, OperatedServer, Site, type Surroundings } from "./journal-operator-server.ts";

const stepCount = 7;
const pausesMs = [100, 700, writableAfterMs, writableAfterMs, expiredAfterMs];

/**
 * Runs one schedule on three databases: production, staging for clones, and one that is empty until another cluster is
 * bootstrapped.
 */
class Schedule {
  readonly #steps: string[] = [];
  readonly #world = new Cluster();
  readonly #violations = this.#world.complaints;
  readonly #random: SeededRandom;
  readonly #production = new Site("production", this.#world);
  readonly #staging = new Site("staging", this.#world);
  readonly #other = new Site("other", this.#world);
  readonly #servers: readonly OperatedServer[];
  /** The machine on which clones and other clusters run. */
  readonly #spare: OperatedServer;
  readonly #checks: OperatorChecks;
  /** The time at which the latest fault ends. For an instantaneous fault, the time at which it happened. */
  #disturbedMs = 0;
  #hasOtherCluster = false;

  constructor(seed: number, mutation: JournalMutation | undefined) {
    this.#random = new SeededRandom(seed);
    const around: Surroundings = {
      world: this.#world,
      random: this.#random,
      sites: [this.#production, this.#staging, this.#other],
      mutation,
      complain: (text) => this.#violations.push(text),
    };
    const names = ["a", "b", "c"].slice(0, this.#pick([1, 2, 2, 3]));
    this.#servers = names.map((name) => new OperatedServer(around, { name, site: this.#production }));
    this.#spare = new OperatedServer(around, { name: "spare", site: this.#staging });
    this.#checks = new OperatorChecks(around, [...this.#servers, this.#spare]);
  }

  async run(): Promise<OperatorReport> {
    await this.#runSteps().catch((error) => this.#violations.push(describeError(error)));
    return { steps: this.#steps, violations: this.#violations, excused: this.#world.excuses.counts };
  }

  async #runSteps(): Promise<void> {
    const checks = this.#checks;
    for (const server of this.#servers) server.start("new");
    await checks.pass(writableAfterMs);
    checks.holdLease();
    for (let count = 0; count < stepCount && this.#violations.length === 0; count++) {
      checks.abandonLease();
      await checks.pass(10 + this.#random.below(100));
      await this.#step();
      await this.#check(this.#pick(pausesMs));
    }
    if (this.#violations.length === 0) await this.#repair();
    if (this.#violations.length === 0) await this.#rewind();
  }

  get #nowMs(): number {
    return this.#world.clock.nowMs();
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)]!;
  }

  #record(text: string, lastsMs = 0): void {
    this.#steps.push(`${this.#nowMs} ms: ${text}`);
    this.#disturbedMs = Math.max(this.#disturbedMs, this.#nowMs + lastsMs);
  }

  /**
   * Lets time pass, and checks the invariants. Returns the number of ready servers, or 0 if a fault is too recent to
   * check.
   */
  async #check(afterMs: number): Promise<number> {
    await this.#checks.pass(afterMs);
    this.#checks.checkSafety();
    if (!this.#hasOtherCluster && this.#other.journal.tables.head !== undefined)
      this.#violations.push("a server of an existing cluster has bootstrapped an empty one");
    const quietMs = this.#nowMs - this.#disturbedMs;
    return quietMs < writableAfterMs ? 0 : this.#checks.checkReady(quietMs);
  }

  async #step(): Promise<void> {
    const server = this.#pick(this.#servers);
    const steps: Record<string, () => unknown> = {
      "clone the database and": () => this.#clone(server),
      "start a copy of": () => this.#copyServer(server),
      "bootstrap another cluster, and misdirect": () => this.#bootstrapOther(server),
      misdirect: () => this.#misdirect(server, this.#pick([this.#staging, this.#other])),
      "direct to production": () => this.#misdirect(server, this.#production),
      wipe: () => server.replaceDirectory().then(() => this.#misdirect(server, server.site, { restarts: true })),
      kill: () => server.kill(),
      restart: () => server.start(),
      "revoke or restore the appends of": () => {
        server.canAppend = !server.canAppend;
      },
      "step the clock of": () => server.clock?.jumpWall(this.#pick([-86_400_000, -5_000, 5_000, 86_400_000])),
    };
    const names = Object.keys(steps);
    const name = names[this.#random.below(names.length + 4)];
    if (name === undefined) return this.#random.below(2) === 0 ? this.#interrupt() : this.#swap();
    this.#record(`${name} ${server.name}`);
    await steps[name]!();
  }

  #interrupt(): void {
    const forMs = this.#pick([400, 1_400, 1_800, 4_000]);
    const kind = this.#pick(["downUntilMs", "stalledUntilMs"] as const);
    this.#production[kind] = this.#nowMs + forMs;
    this.#record(`production is ${kind.replace("UntilMs", "")} for ${forMs} ms`, forMs);
  }

  /** Replaces the production database while the servers keep running, without losing data. */
  async #swap(): Promise<void> {
    const { journal } = this.#production;
    const [how, origin] = this.#pick([
      ["a loaded dump", { tables: `dump at ${this.#nowMs}`, timeline: 1, startedMs: this.#nowMs }],
      ["a restart", { startedMs: this.#nowMs }],
      ["a synchronous standby", { timeline: journal.origin.timeline + 1 }],
    ] as const);
    this.#record(`swap production's database for ${how}`);
    // Give an earlier physical clone a new identity, because after this swap it would look like a former primary. That
    // is a documented limitation.
    if (how !== "a loaded dump") await this.#disown(journal.origin.tables);
    journal.origin = { ...journal.origin, ...origin };
  }

  async #disown(tables: string): Promise<void> {
    const { journal } = this.#staging;
    if (journal.origin.tables === tables) journal.origin = { ...journal.origin, tables: `clone of ${tables}` };
    for (const server of this.#servers) if (server.isStray) await server.replaceDirectory();
  }

  /**
   * Clones the production database and one server as a staging environment. Then points the staging server at the
   * production database by mistake.
   */
  async #clone(source: OperatedServer): Promise<void> {
    const spare = this.#spare;
    const staging = this.#staging;
    const { journal } = this.#production;
    const [how, origin] = this.#pick([
      ["a dump", { tables: `staging at ${this.#nowMs}` }],
      ["a base backup", {}],
      ["a promoted base backup", { timeline: journal.origin.timeline + 1 }],
    ] as const);
    this.#record(`staging runs on ${how}`);
    for (const server of this.#servers) if (server.site === staging) server.kill();
    staging.journal.tables = structuredClone(journal.tables);
    staging.journal.origin = { ...journal.origin, startedMs: this.#nowMs, ...origin };
    staging.keys = new Set(this.#production.keys);
    await spare.replaceDirectory(source);
    spare.site = staging;
    spare.start();
    await this.#checks.pass(this.#pick([200, 2_500]));
    this.#checks.write(spare);
    await this.#checks.pass(this.#pick([20, 1_100]));
    this.#misdirect(spare, this.#production);
    await this.#checks.pass(1_000);
    spare.kill();
  }

  /** Starts a second server on a copy of a running server's data directory, against the same database. */
  async #copyServer(source: OperatedServer): Promise<void> {
    await this.#checks.pass(Math.max(0, this.#disturbedMs - this.#nowMs) + writableAfterMs);
    await this.#spare.replaceDirectory(source);
    this.#spare.site = this.#production;
    this.#spare.start();
    await this.#checks.pass(1_000);
    this.#spare.kill();
    this.#record("the copy is gone");
  }

  async #bootstrapOther(server: OperatedServer): Promise<void> {
    this.#hasOtherCluster = true;
    this.#spare.site = this.#other;
    await this.#spare.replaceDirectory();
    this.#spare.start("new");
    await this.#checks.pass(300);
    this.#checks.write(this.#spare);
    this.#misdirect(server, this.#other);
    await this.#checks.pass(300);
    this.#spare.kill();
  }

  /**
   * Points a server's journal URL at `site`. Then either restarts the server, or sends a write to the running process.
   */
  #misdirect(server: OperatedServer, site: Site, { restarts = this.#random.below(2) === 0 } = {}): void {
    this.#record(`${server.name} ${restarts ? "restarts" : "runs on"} against ${site.name}`);
    server.site = site;
    server.isStray ||= site !== this.#production;
    if (restarts) server.start();
    else this.#checks.write(server);
  }

  /** Undoes all mistakes, after which every server must become ready. */
  async #repair(): Promise<void> {
    await this.#checks.pass(Math.max(0, this.#disturbedMs - this.#nowMs));
    this.#record("repair everything");
    for (const server of this.#servers) {
      Object.assign(server, { site: this.#production, canAppend: true });
      if (server.isStray) await server.replaceDirectory();
      if (server.clock === undefined) server.start();
    }
    if ((await this.#check(writableAfterMs)) < this.#servers.length)
      this.#violations.push("a server is not ready after the repair");
  }

  /**
   * Rewinds the production database to before an acknowledged write. Its servers must then exit. After a physical
   * rewind, the journal must also be marked as stopped.
   */
  async #rewind(): Promise<void> {
    const { journal } = this.#production;
    const tables = structuredClone(journal.tables);
    this.#checks.write(this.#servers[0]!);
    await this.#checks.pass(200);
    const [how, origin] = this.#pick([
      ["an asynchronous standby", { timeline: journal.origin.timeline + 1, startedMs: -1 }],
      ["a base backup", { startedMs: this.#nowMs }],
      ["a dump", { tables: "restored" }],
    ] as const);
    this.#record(`rewind production to ${how}`);
    this.#production.isRewound = true;
    Object.assign(journal, { tables, origin: { ...journal.origin, ...origin } });
    // The connections survive this rewind, so an idle server notices it only at its next pulse.
    await this.#checks.pass(800);
    if (this.#servers.some(({ isServing }) => isServing)) this.#violations.push("a server serves lost entries");
    if (how !== "a dump" && journal.tables.head?.stopReason === undefined)
      this.#violations.push("production has lost entries, but its journal is not stopped");
  }
}

/** Runs the schedule of one seed, up to the first step that violates an invariant. */
export function runJournalOperator(seed: number, mutation?: JournalMutation): Promise<OperatorReport> {
  return new Schedule(seed, mutation).run();
}
