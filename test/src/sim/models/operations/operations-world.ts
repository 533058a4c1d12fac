/**
 * The state of one run of the operations model: the production cluster with its features, the other machines on its
 * network, the clock, and a client that writes.
 */

import { KeyValue, PutRequest, RangeRequest } from "@etcd-ts/proto";
import type { Member } from "@etcd-ts/server";
import { formatId, isFailure, type LogFields, SeededRandom } from "@etcd-ts/server/testing";
import { Cluster } from "../../cluster/cluster.ts";
import { hostOf, LinkNetwork } from "../../cluster/link-network.ts";
import { backupUrl, SharedStorage, witnessUrl } from "../../cluster/shared-storage.ts";
import type { ProcessMutation } from "../../host/process-mutation.ts";
import { type History, Ledger } from "./ledger.ts";
import { Machine, type Surroundings } from "./machine.ts";

/** The size of the production cluster, and the features that it uses. */
export interface Features {
  readonly size: number;
  /** Whether members are started with `--join` instead of `--initial-cluster`. */
  readonly joins: boolean;
  readonly hasWitness: boolean;
  readonly hasBackup: boolean;
  readonly removesDeadMembers: boolean;
}

const stepMs = 100;
const stepsPerWrite = 10;
const commandMsMax = 120_000;
const text = (value: string) => new TextEncoder().encode(value);

/** The error that is thrown to end a run at its first violation. */
export class RunFailedError extends Error {}

/**
 * Returns the key that the write with this number puts. The key is distinctive enough to be found in the raw bytes of a
 * WAL.
 */
export function keyOf(write: number): string {
  return `write/${write}/`;
}

/** Returns the encoded request of the write with this number. */
export function requestOf(write: number): Uint8Array {
  return PutRequest.encode(PutRequest.create({ key: text(keyOf(write)), value: Uint8Array.of(write >> 8, write) }));
}

/** Returns the numbers of the writes that a member's store contains, oldest first. */
export function historyOf({ store }: Pick<Member, "store">): History {
  const result = store.range(RangeRequest.create({ key: text("write/"), rangeEnd: text("write0") }));
  if (isFailure(result)) throw new Error("the store cannot be read");

  const pairs = result.kvs.map((bytes) => KeyValue.decode(bytes));
  return pairs.sort((a, b) => a.createRevision - b.createRevision).map(({ value }) => 256 * value[0]! + value[1]!);
}

/** Returns the revision of a write that a member has applied. */
function revisionOf({ store }: Member, write: number): number {
  const result = store.range(RangeRequest.create({ key: text(keyOf(write)) }));
  if (isFailure(result)) throw new Error("the store cannot be read");

  return KeyValue.decode(result.kvs[0]!).createRevision;
}

/** The machines and their surroundings. `complaints` collects the violations. */
export class OperationsWorld extends Cluster implements Surroundings {
  readonly random: SeededRandom;
  readonly features: Features;
  readonly network = new LinkNetwork(this.clock);
  readonly storage = new SharedStorage(this.network);
  readonly ledger = new Ledger((complaint) => this.complain(complaint), this.excuses);
  /** The machines of the production cluster. Clients use them as endpoints. */
  readonly machines: Machine[] = [];
  /** The machines that are not part of production: clones, and the machines of other clusters. */
  readonly strangers: Machine[] = [];
  /**
   * The clones whose originals were unreachable or not recorded in the membership when they started. They may take
   * their place.
   */
  readonly unnoticedClones = new Set<Machine>();
  /** Number of times that each check and each command ran, by name. */
  readonly counts: Record<string, number> = {};
  /** Whether machines start with `--bootstrap-from-backup`. */
  restoresItself = false;
  mutation: ProcessMutation | undefined;
  /** Receives the log of every machine and of the operator, if set. */
  print: ((line: string) => void) | undefined;
  #hostCount = 0;

  constructor(seed: number, features: Partial<Features> = {}) {
    super();
    this.random = new SeededRandom(seed);

    const size = this.pick([2, 2, 2, 2, 3, 3, 3, 3, 4, 5]);
    this.features = {
      size,
      joins: !this.oneIn(4),
      hasWitness: size % 2 === 0 ? !this.oneIn(6) : this.oneIn(4),
      hasBackup: this.oneIn(3),
      removesDeadMembers: this.oneIn(3),
      ...features,
    };
    for (let count = 0; count < this.features.size; count++) this.addMachine();
  }

  /** The production machines whose members consider themselves leaders. */
  get leaders(): Machine[] {
    return this.machines.filter(({ member }) => member?.isLeader);
  }

  /** Returns a host name that has not been used. */
  newHost(): string {
    return `h${this.#hostCount++}`;
  }

  /**
   * Adds a stopped machine to the production cluster. The other machines list it as a peer from their next start on.
   */
  addMachine(): Machine {
    const name = `m${this.#hostCount}`;
    const machine = new Machine(this, { name, host: this.newHost(), flags: () => this.flagsFor(this.machines) });
    this.machines.push(machine);
    return machine;
  }

  /** Returns the machine at a URL, if there is one. */
  machineAt(url: string): Machine | undefined {
    return [...this.machines, ...this.strangers].find(({ host }) => host === hostOf(url));
  }

  /** Returns production's flags, for a cluster of these machines. */
  flagsFor(peers: readonly Machine[], { joins }: Pick<Features, "joins"> = this.features): string[] {
    const { size, hasWitness, hasBackup, removesDeadMembers } = this.features;
    const flags = [
      "--initial-cluster-token=production",
      "--heartbeat-interval=200",
      "--snapshot-count=40",
      "--snapshot-catchup-entries=10",
    ];

    if (joins) flags.push(`--join=${peers.map(({ peerUrl }) => peerUrl).join()}`, `--bootstrap-expect=${size}`);
    else flags.push(`--initial-cluster=${peers.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join()}`);
    if (hasWitness) flags.push(`--witness-url=${witnessUrl}`);
    if (hasBackup) flags.push(`--backup-url=${backupUrl}`);
    if (joins && this.restoresItself) flags.push("--bootstrap-from-backup");
    if (removesDeadMembers) flags.push("--dead-member-timeout=10s");
    return flags;
  }

  /** Returns a random item. The array must not be empty. */
  pick<Item>(items: readonly Item[]): Item {
    return items[this.random.below(items.length)]!;
  }

  /** Returns true with a chance of one in `count`. */
  oneIn(count: number): boolean {
    return this.random.below(count) === 0;
  }

  override complain(complaint: string): void {
    this.note(`VIOLATION ${complaint}`);
    super.complain(complaint);
  }

  /** Counts an event for the summary of a run. */
  count(name: string): void {
    this.counts[name] = (this.counts[name] ?? 0) + 1;
  }

  /** Adds a line to the printed log. */
  note(message: string, fields?: LogFields): void {
    const plain = (_key: string, value: unknown) => (typeof value === "bigint" ? formatId(value) : value);
    this.print?.(`${Math.round(this.clock.nowMs())} ${message} ${fields ? JSON.stringify(fields, plain) : ""}`);
  }

  /**
   * Advances the clock and sends random writes until `condition` holds or `limitMs` has passed. Returns whether it
   * holds.
   */
  async until(condition: () => boolean, limitMs: number): Promise<boolean> {
    for (let leftMs = limitMs; leftMs > 0 && !condition(); leftMs -= stepMs) {
      if (this.oneIn(stepsPerWrite)) this.write(this.pick(this.machines));
      await this.runUntil(this.clock.nowMs() + stepMs);
      if (this.complaints.length > 0) throw new RunFailedError();
    }
    return condition();
  }

  /** Advances the clock by `durationMs`, and sends random writes meanwhile. */
  async pass(durationMs: number): Promise<void> {
    await this.until(() => false, durationMs);
  }

  /** Advances the simulated clock until `command` settles, and returns its result. */
  async finish<Result>(command: Promise<Result>): Promise<Result> {
    let isSettled = false;
    const settle = () => {
      isSettled = true;
    };
    command.then(settle, settle);

    if (!(await this.until(() => isSettled, commandMsMax))) throw new Error("a command did not finish");
    return await command;
  }

  /** Sends a write to a machine, if it is a voter that is serving clients. */
  write({ process, member, name, volume }: Machine, onAcknowledged?: () => void): void {
    if (!process?.isListening || !member?.serving || member.isLearner) return;

    const write = this.ledger.nextWrite();
    member.propose("put", requestOf(write), (error) => {
      if (error !== undefined || process.clock.dead) return;
      const index = member.appliedIndex + 1;
      this.note(`${name} acknowledges write ${write}`, { index });
      this.ledger.acknowledge({ write, index, history: historyOf(member), name, volume, process: member });
      this.ledger.checkRevision(write, revisionOf(member, write));
      onAcknowledged?.();
    });
  }

  /** Returns whether one of the machines acknowledges a write within `limitMs`. The client retries every second. */
  async commits(machines: readonly Machine[], limitMs: number): Promise<boolean> {
    let count = 0;
    for (let leftMs = limitMs; leftMs > 0 && count === 0; leftMs -= 1_000) {
      for (const machine of machines) this.write(machine, () => count++);
      await this.until(() => count > 0, 1_000);
    }
    return count > 0;
  }

  /**
   * Returns whether the machines, by default production's, are exactly the voters of one cluster, are all connected,
   * and all have working disks.
   */
  isWhole(machines: readonly Machine[] = this.machines): boolean {
    const { network } = this;
    const sees = ({ member, host }: Machine, other: Machine) => {
      const entry = other.member && member?.membership.member(other.member.memberId);
      return entry?.isLearner === false && entry.peerUrls[0] === other.peerUrl && network.reaches(host, other.host);
    };
    const isSettled = ({ member, process, volume }: Machine) =>
      process?.isListening && member?.serving && member.membership.members.length === machines.length && !volume.isHung;

    return (
      machines.filter(({ member }) => member?.isLeader).length === 1 &&
      machines.every((one) => isSettled(one) && machines.every((other) => sees(one, other)))
    );
  }

  /**
   * Returns whether all machines are healthy, connected voters (`isWhole`), and the leader either uses no witness or
   * has released it.
   */
  isRedundant(): boolean {
    const role = this.leaders[0]?.member?.cluster.witness?.role;
    return this.isWhole() && (role === "none" || role === "released");
  }
}
