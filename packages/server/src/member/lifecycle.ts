/** Starts, ticks and stops the parts of a member in the right order. */

import { assert } from "../lib/assert.ts";
import type { Timer } from "../ports/index.ts";
import type { MemberStart } from "./local-state.ts";
import type { MemberCore } from "./member-core.ts";
import type { Replication } from "./replication.ts";
import type { ApplyMonitor } from "./requests/apply-monitor.ts";
import type { HiddenLag } from "./requests/hidden-lag.ts";

/** The parts that `Lifecycle` drives, and the resources that it releases. */
export interface LifecycleParts extends Pick<MemberStart, "lock" | "onFatal"> {
  readonly core: MemberCore;
  readonly replication: Replication;
  readonly applyMonitor: ApplyMonitor;
  readonly hiddenLag: HiddenLag;
}

/** Runs a member, and shuts it down gracefully or after a fatal error. */
export class Lifecycle {
  readonly #parts: LifecycleParts;
  #ticker: Timer | undefined;

  constructor(parts: LifecycleParts) {
    this.#parts = parts;
  }

  /** Starts the log, the ticker and the services. */
  run(): void {
    assert(this.#ticker === undefined, "a member runs once");

    this.#parts.replication.start();
    this.#tickLater();
    this.#parts.core.local.services.start();
  }

  /**
   * Publishes this member's name and client URLs, and resolves once they are applied and the member can serve. Rejects
   * if this member lacks the initial data that the other members were bootstrapped with.
   */
  async publish(clientUrls: readonly string[]): Promise<void> {
    const { services } = this.#parts.core.local;

    for (const service of services.all) {
      if (service.beforePublish !== undefined) await service.beforePublish();
    }

    await this.#parts.replication.publish(clientUrls);

    for (const service of services.all) {
      if (service.ready !== undefined) await service.ready();
    }
  }

  /** Transfers leadership if this member is the leader, then lets each service hand its work over. */
  async handOver(): Promise<void> {
    const { lifetime, services } = this.#parts.core.local;
    if (lifetime.failure !== undefined) return;

    await this.#parts.replication.cluster.leadership.transferToSuccessor();

    for (const service of services.all) {
      if (service.handOver !== undefined) await service.handOver();
    }
  }

  /** Shuts down gracefully: transfers leadership, rejects new requests, commits staged writes and closes the files. */
  async stop(): Promise<void> {
    const { core, replication, lock } = this.#parts;
    const { lifetime, services, state, commitScheduler } = core.local;
    if (lifetime.isStopping) return;

    // Hand over before setting `isStopping`, because a leadership transfer needs a member that still serves.
    await this.handOver();
    lifetime.isStopping = true;
    this.#ticker?.cancel();
    services.stop();
    await replication.stop();

    // A large entry that is partly applied must be completed before the last commit.
    if (state.store.isWriteSuspended) await core.requests.applier.paused?.catch((error: Error) => this.fail(error));
    core.requests.failAll();

    for (const service of services.all) {
      if (service.close !== undefined) await service.close();
    }
    state.watchHub.close();
    state.store.close();

    // Ignore a failed commit: the writes are still in the log, and `onFatal` has reported the error.
    if (lifetime.failure === undefined) await commitScheduler.commit().catch(() => {});
    commitScheduler.stop();

    await replication.close();
    await state.backend.close();
    await lock.release();
  }

  /** Stops serving after a WAL or store error. Only the first call has an effect. Files stay open until `stop`. */
  fail(error: Error): void {
    const { local, log, requests } = this.#parts.core;
    if (local.lifetime.failure !== undefined) return;

    local.lifetime.failure = error;
    local.ports.log.error("member stopped serving", { error: error.message });

    log.replicatedLog.stop();
    requests.failAll();
    this.#parts.onFatal(error);
  }

  #tickLater(): void {
    const { ports, options } = this.#parts.core.local;

    this.#ticker = ports.clock.setTimer(options.heartbeatMs, () => {
      this.#tickLater();
      this.#tick();
    });
  }

  #tick(): void {
    const { core, replication, applyMonitor, hiddenLag } = this.#parts;
    const { local, leader, requests } = core;
    const { replicatedLog } = core.log;
    const { leaders } = replication.cluster;

    replicatedLog.tick();
    requests.reads.tick();
    leaders.tick();

    const isWritingLog = replication.cluster.isWritingLog?.() === true;
    const lag = Math.max(replicatedLog.applyLag, hiddenLag.tick(requests.appliedIndex, isWritingLog));
    // While a large entry is applied in slices, the entries queued behind it do not count as apply lag.
    applyMonitor.tick(requests.appliedIndex, local.state.store.isWriteSuspended ? 0 : lag);
    replication.tick();

    if (leader.id !== 0n) requests.shareIndexMarker();
    requests.proposer.tick();
    const expiredCount = requests.proposer.expire((request) => leaders.timeoutError(request));
    local.counters.proposalsFailed.inc(expiredCount);

    local.services.tick();
    local.events.ticked.emit();
  }
}
