/** The world of one life: the cluster that is production now, and what its clients have seen. */
import { hostOf } from "../../cluster/link-network.ts";
import { backupUrl } from "../../cluster/shared-storage.ts";
import type { History } from "../operations/ledger.ts";
import type { Machine } from "../operations/machine.ts";
import { historyOf, OperationsWorld, RunFailedError, requestOf } from "../operations/operations-world.ts";
import { Deployment } from "./deployment.ts";
import { etcdutlOn, type Outcome } from "./run-etcdutl.ts";

/** The data that a cluster must have when it takes production's place. */
export interface Expectation {
  /** The writes that it must have. */
  readonly kept: History;
  /** The writes that it may have, of which `kept` is a prefix. */
  readonly all: History;
}

/** The settings of the first cluster of a life. */
export interface Beginning {
  readonly size: number;
  readonly isChart: boolean;
  readonly isEncrypted: boolean;
}

const stepMsMax = 60_000;

/** The operations model's world, in which production can pass from one cluster to another. */
export class LifeWorld extends OperationsWorld {
  readonly everyMachine: Machine[] = [];
  production: Deployment;
  /** The timeline to which production has last uploaded a snapshot. The operator knows it. */
  timeline = "";
  /** The mistake because of which that timeline is not the default. No other is made until it is corrected. */
  mistake: string | undefined;
  /** The highest revision in a response to a client of production. */
  seenRevision = 0;
  #hasClients = false;
  /** The writes with which production has started, and the revision of each that it has acknowledged since. */
  #inherited: History = [];
  #revisions = new Map<number, number>();
  #nameCount = 0;

  constructor(seed: number, beginning: Partial<Beginning> = {}) {
    super(seed, { size: 0 });
    const drawn = { size: this.drawSize(), isChart: this.oneIn(3), isEncrypted: this.oneIn(2) };
    const { size, isChart, isEncrypted } = { ...drawn, ...beginning };

    const keys = isEncrypted ? [this.newPath("key")] : [];
    this.production = new Deployment(this, { isChart, backupUrl, keys }, size);
  }

  /** Returns the size of a new cluster. Most have one member, which costs the least CPU time. */
  drawSize(): number {
    return this.pick([1, 1, 1, 1, 2, 3]);
  }

  /** Returns a path that has not been used. */
  newPath(name: string): string {
    return `/shared/${name}-${this.#nameCount++}`;
  }

  override machineAt(url: string): Machine | undefined {
    return this.everyMachine.find(({ host }) => host === hostOf(url));
  }

  /** Sends a write of production's clients, unless they are paused. */
  override write(machine: Machine, onAcknowledged?: () => void): void {
    if (!this.#hasClients) return;

    this.put(machine, (write, revision) => {
      this.#revisions.set(write, revision);
      this.seenRevision = Math.max(this.seenRevision, revision);
      onAcknowledged?.();
    });
  }

  /** Sends a write to a machine of any cluster, if that serves clients. */
  put({ process, member, name }: Machine, onAcknowledged: (write: number, revision: number) => void): void {
    if (!process?.isListening || !member?.serving || member.isLearner) return;

    const write = this.ledger.nextWrite();
    member.propose("put", requestOf(write), (error) => {
      if (error !== undefined || process.clock.dead) return;
      const revision = member.store.currentRevision;
      this.note(`${name} acknowledges write ${write}`, { revision });
      onAcknowledged(write, revision);
    });
  }

  /** Makes a cluster production, and lets the clients write to its current machines. */
  sendClientsTo(deployment: Deployment): void {
    this.production = deployment;
    this.machines.splice(0, this.machines.length, ...deployment.machines);
    this.#hasClients = true;
  }

  pauseClients(): void {
    this.#hasClients = false;
  }

  /** Returns production's writes, and those of them that its backup reports as restorable. */
  expectation(): Expectation {
    const all = longestHistoryIn(this.production);
    const uploaded = this.production.backup?.newestRestorable?.revision ?? 0;
    const last = all.findLastIndex((write) => (this.#revisions.get(write) ?? Number.POSITIVE_INFINITY) <= uploaded);
    return { all, kept: last < 0 ? this.#inherited : all.slice(0, last + 1) };
  }

  /** Makes a cluster production, and fails unless it has the expected writes and will reuse no revision. */
  handOver(deployment: Deployment, { kept, all }: Expectation): void {
    const served = longestHistoryIn(deployment);
    const missing = kept.findLast((write) => !served.includes(write));
    if (missing !== undefined) this.fail(`the cluster serves old data: it lacks the uploaded write ${missing}`);

    const foreign = served.find((write, at) => all[at] !== write);
    if (foreign !== undefined) this.fail(`the cluster serves write ${foreign}, which is not production's`);

    // Only a cluster that has lost nothing may go on at the revision that the clients know.
    const revision = Math.max(...deployment.machines.map(({ member }) => member!.store.currentRevision));
    const isSeamless = revision === this.seenRevision && this.#revisions.get(served.at(-1)!) === revision;
    if (revision <= this.seenRevision && !isSeamless)
      this.fail(`the cluster is at revision ${revision}, but clients have seen ${this.seenRevision}`);

    this.seenRevision = revision;
    this.#inherited = served;
    this.#revisions = new Map();
    this.sendClientsTo(deployment);
  }

  /** Runs `etcdutl` on a machine until it exits. */
  etcdutl(machine: Machine, words: readonly string[]): Promise<Outcome> {
    return this.finish(etcdutlOn(this, machine, words));
  }

  /** Advances the clock until `condition` holds. Fails with `complaint` if that takes over a minute. */
  async require(condition: () => boolean, complaint: () => string): Promise<void> {
    if (!(await this.until(condition, stepMsMax))) this.fail(complaint());
  }

  /** Reports a violation, and ends the run. */
  fail(complaint: string): never {
    this.complain(complaint);
    throw new RunFailedError();
  }
}

function longestHistoryIn({ machines }: Deployment): History {
  const histories = machines.map(({ member }) => (member === undefined ? [] : historyOf(member)));
  return histories.reduce((longest, history) => (history.length > longest.length ? history : longest));
}
