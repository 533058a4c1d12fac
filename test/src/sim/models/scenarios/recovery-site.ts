/**
 * A cluster on the machines of the operations model, for scripted recoveries. It has no writes other than those of the
 * script.
 */

import assert from "node:assert/strict";
import { PutRequest, RangeRequest } from "@etcd-ts/proto";
import type { Message } from "@etcd-ts/raft";
import {
  isFailure,
  type Keep,
  MemberCluster,
  type RecoveryOptions,
  type RecoveryResult,
  requestRecovery,
} from "@etcd-ts/server/testing";
import { bugReportingLogger } from "../../checks/bugs.ts";
import { dataDir } from "../../host/config-of.ts";
import type { Machine } from "../operations/machine.ts";
import { type Features, OperationsWorld } from "../operations/operations-world.ts";
import { runRecover, toolPortsOf } from "../operations/recover-tool.ts";
import { checked } from "./scenario.ts";

const stepMs = 10;
const waitMsMax = 90_000;
const plain = { size: 3, joins: true, hasWitness: false, hasBackup: false, removesDeadMembers: false };

/**
 * The simulated machines of one quorum recovery scenario. Every method that waits throws on a violation or a timeout.
 */
export class RecoverySite {
  readonly world: OperationsWorld;
  readonly log: string[] = [];

  private constructor(seed: number, features: Partial<Features>) {
    this.world = checked(new OperationsWorld(seed, { ...plain, ...features }));
    this.world.print = (line) => void this.log.push(line);
  }

  /**
   * Starts a cluster and writes the key `old`. In the result, `second` is the second follower, or undefined with two
   * members.
   */
  static async start(seed: number, features: Partial<Features> = {}) {
    const site = new RecoverySite(seed, features);
    await site.startAll();
    if (features.hasWitness === true)
      await site.logged(site.world.features.size % 2 === 0 ? /the witness is ready/ : /the witness is usable/);

    const leader = site.world.leaders[0]!;
    await site.put(leader, "old");
    await site.pass(3_000);

    const [follower, second] = site.world.machines.filter((one) => one !== leader) as [Machine, Machine];
    return { site, leader, follower, second };
  }

  /** Starts all machines, and waits until they are one cluster and have caught up. */
  async startAll(): Promise<void> {
    for (const machine of this.world.machines) machine.start();
    await this.until(() => this.world.isWhole());
    await this.pass(1_000);
  }

  /** Cuts the power of all machines. */
  stopAll(): void {
    for (const machine of this.world.machines) machine.stop({ isPowerCut: true });
  }

  /** Cuts these machines off from the others. Call it without arguments to end the partition. */
  isolate(...machines: Machine[]): void {
    this.world.network.isolated = new Set(machines.map(({ host }) => host));
  }

  /** Stops a machine, and runs `etcdutl recover` on it. */
  recover(machine: Machine, options: Omit<RecoveryOptions, "dataDir"> = {}): Promise<RecoveryResult> {
    machine.stop();
    const log = bugReportingLogger((text) => this.world.complain(text));
    return this.finish(requestRecovery({ ...toolPortsOf(this.world, machine), log }, { ...options, dataDir }));
  }

  /** Runs `etcdutl recover` on a machine that waits or is stopped, and resolves with its output. */
  choose(machine: Machine, keep?: Keep): Promise<string> {
    return this.finish(runRecover(this.world, { machine, keep }));
  }

  /** Makes the running member of a machine drop Raft messages, by default all. It still responds to status requests. */
  dropMessages({ member }: Machine, isDropped: (message: Message) => boolean = () => true): void {
    assert.ok(member?.cluster instanceof MemberCluster);
    member.cluster.filterMessages({ admits: (message) => !isDropped(message), onGone() {} });
  }

  /** Starts a machine, and waits until it serves as the only member. */
  async startAlone(machine: Machine): Promise<void> {
    machine.start();
    await this.until(() => machine.member?.serving === true && machine.member.membership.members.length === 1);
  }

  /** Writes a key as soon as the member accepts writes, and resolves at the simulated moment of its acknowledgement. */
  async put(machine: Machine, key: string): Promise<void> {
    await this.until(() => machine.member?.serving === true && machine.member.writePause === undefined);
    assert.ifError(await this.tryPut(machine, key));
  }

  /** Writes a key as soon as the member has a leader, and resolves with the error, if any. */
  async tryPut(machine: Machine, key: string): Promise<Error | undefined> {
    await this.until(() => machine.member?.serving === true);

    const request = PutRequest.encode(PutRequest.create({ key: new TextEncoder().encode(key) }));
    return await this.finish(new Promise((resolve) => machine.member!.propose("put", request, resolve)));
  }

  /** Returns whether the running member of a machine has a key. */
  has({ member }: Machine, key: string): boolean {
    const result = member!.store.range(RangeRequest.create({ key: new TextEncoder().encode(key) }));
    return !isFailure(result) && result.count > 0;
  }

  /** Waits until a line of the log matches. */
  logged(pattern: RegExp): Promise<void> {
    return this.until(() => this.log.some((line) => pattern.test(line)));
  }

  /**
   * Waits until a machine logs that it is waiting for an operator with the reason `code`, and asserts that its member
   * is stopped.
   */
  async waits(machine: Machine, code: string): Promise<void> {
    await this.logged(new RegExp(`${machine.name}@\\S+ waiting for an operator .*"code":"${code}"`));
    assert.ok(machine.member === undefined);
  }

  pass(durationMs: number): Promise<void> {
    const { clock } = this.world;
    const endMs = clock.nowMs() + durationMs;
    return this.until(() => clock.nowMs() >= endMs);
  }

  async until(condition: () => boolean): Promise<void> {
    const { world } = this;
    for (let leftMs = waitMsMax; leftMs > 0 && !condition(); leftMs -= stepMs)
      await world.runUntil(world.clock.nowMs() + stepMs);

    assert.deepEqual(world.complaints, []);
    assert.ok(condition(), this.log.slice(-20).join("\n"));
  }

  /** Advances the simulated clock until `work` settles, and returns its result. */
  async finish<Result>(work: Promise<Result>): Promise<Result> {
    let isSettled = false;
    const settle = () => {
      isSettled = true;
    };
    work.then(settle, settle);

    await this.until(() => isSettled);
    return work;
  }
}

/** Adds `--force-new-cluster` to every later start of a machine. */
export function addForceFlag(machine: Machine): void {
  const flags = machine.flags();
  machine.flags = () => [...flags, "--force-new-cluster"];
}
