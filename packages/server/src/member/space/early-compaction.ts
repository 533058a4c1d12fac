/**
 * Compacts the oldest history, even within the retention, before this member reaches its quota or its memory threshold
 * (`--early-compaction`). It proposes etcd's ordinary compaction.
 *
 * The leader acts first. A follower that runs short all the same proposes the compaction itself. So no member needs to
 * know another's limits, and the leader may run Go etcd or an earlier release.
 *
 * Bounds: one compaction at a time, and none while another has yet to free its space. Each one discards history, so
 * they end when the writes do.
 */
import { CompactionRequest, EtcdError } from "@etcd-ts/proto";
import { endOfTurn } from "../../lib/wait.ts";
import type { Counter } from "../../ports/index.ts";
import type { Excess, Resource } from "../../state/mvcc/index.ts";
import type { MemberCore } from "../member-core.ts";
import { excessShare, marks, type ResourceUse } from "./history-excess.ts";

const retryMs = 1_000;

/** The flag that limits each resource. */
export const limitFlags = { store: "--quota-backend-bytes", memory: "--memory-limit" } as const;

/** Proposes a compaction when the history no longer fits. */
export class EarlyCompaction {
  /** The last compaction that this process has caused, and the resource that was short. */
  last: { readonly revision: number; readonly resource: Resource } | undefined;
  readonly #core: MemberCore;
  readonly #counts: Readonly<Record<Resource, Counter>>;
  #isRunning = false;
  #notBeforeMs = 0;
  /** The store's revision when a search last found nothing to free. */
  #exhaustedRevision = 0;

  constructor(core: MemberCore) {
    this.#core = core;
    const counter = (resource: Resource) =>
      core.local.ports.metrics.counter({
        name: "etcd_server_early_compactions_total",
        help: "Compactions that this member proposed because history was filling its store or its memory.",
        labels: { resource },
      });
    this.#counts = { store: counter("store"), memory: counter("memory") };
  }

  /** Whether a compaction is being chosen or proposed. */
  get isRunning(): boolean {
    return this.#isRunning;
  }

  /** Proposes the compaction of a fraction of the history, unless one is under way or the last has just failed. */
  start(use: Omit<ResourceUse, "historyBytes">, share: number): void {
    const { local, state } = this.#core;
    if (this.#isRunning || state.store.isCompacting || state.store.currentRevision === this.#exhaustedRevision) return;
    if (local.services.isReadOnly || local.ports.clock.nowMs() < this.#notBeforeMs) return;

    this.#isRunning = true;
    this.#compact(use, share)
      .finally(() => {
        this.#isRunning = false;
      })
      .catch(local.events.failed.emit);
  }

  /** Starts or hurries a compaction if memory is short. */
  fit({ usedBytes, limitBytes }: Pick<ResourceUse, "usedBytes" | "limitBytes">): void {
    if (usedBytes < marks.memory.start * limitBytes) return;

    const { store } = this.#core.state;
    const historyBytes = store.sizes.historyMemoryBytes;
    if (historyBytes < marks.memory.negligible * limitBytes) return;
    if (store.isCompacting) return void store.hurryCompaction();

    const use = { resource: "memory", limitBytes, usedBytes, historyBytes } as const;
    const share = excessShare(use, { isLeader: this.#core.leader.isSelf });
    if (share > 0) this.start(use, share);
  }

  async #compact({ resource, limitBytes, usedBytes }: Omit<ResourceUse, "historyBytes">, share: number): Promise<void> {
    const { local, requests, state } = this.#core;
    const { clock, log } = local.ports;
    const revision = await this.#findRevision({ resource, share });
    if (revision === undefined) return;

    const request = CompactionRequest.encode({ revision, physical: false });
    const error = await new Promise<Error | undefined>((done) => requests.proposeAsRoot("compaction", request, done));
    // Another member or a client was first.
    if (error instanceof EtcdError && error.code === "compacted") return;
    if (error !== undefined) {
      this.#notBeforeMs = clock.nowMs() + retryMs;
      return log.warn("failed early compaction; will retry", { revision, error: error.message });
    }

    this.last = { revision, resource };
    this.#counts[resource].inc();
    log.warn(`compacted history early to stay below ${limitFlags[resource]}`, {
      revision,
      "retained-revisions": state.store.currentRevision - revision,
      "used-bytes": usedBytes,
      "limit-bytes": limitBytes,
    });
  }

  /** Resolves with the revision to compact to; undefined if there is none, or another compaction has come first. */
  async #findRevision(excess: Excess): Promise<number | undefined> {
    const { ports, lifetime, state } = this.#core.local;
    const { currentRevision, compactRevision, sizes } = state.store;

    const search = sizes.revisionFreeing(excess, currentRevision);
    let step = search.next();
    for (; step.done !== true; step = search.next()) {
      await endOfTurn(ports.clock);
      if (lifetime.isOver || state.store.compactRevision !== compactRevision) return undefined;
    }

    if (step.value !== undefined && step.value > compactRevision) return step.value;
    this.#exhaustedRevision = currentRevision;
    return undefined;
  }
}
