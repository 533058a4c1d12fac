/** One member on real LMDB and real files, with a disk of a given size and a clock that can skip idle time. */
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import promises from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate, setTimeout } from "node:timers/promises";
import { type Member, type MemberOptions, silentLogger, startMember } from "@etcd-ts/server";
import {
  baseOptions,
  FakeClock,
  LmdbBackend,
  LonelyNetwork,
  NodeDisk,
  RecordedMetrics,
  SeededRandom,
} from "@etcd-ts/server/testing";

/** The settings of a host. With `isCompressed`, even a small store compresses its values. */
export interface HostSettings {
  readonly diskBytes: number;
  readonly isCompressed: boolean;
  readonly hasGoMember: boolean;
  readonly options: Partial<MemberOptions>;
}

/** The failure that stands for a kill of the process. */
export const killed: Error = new Error("killed");

/** The network of a member whose peers run Go etcd, and know none of our routes. */
const goNetwork = Object.assign(new LonelyNetwork(), {
  releaseOf: () => ({ version: "3.7.0", isOurs: false }),
  request: async () => ({ status: 404, headers: {}, body: new Uint8Array(0) }),
});

const realStatfs = promises.statfs;

/** Only one host may exist at a time, because it replaces `statfs` for the whole process. */
export class SpaceHost {
  readonly clock = new FakeClock();
  /** The messages of all runs of the member, with their fields. */
  readonly log: string[] = [];
  member!: Member;
  diskBytes: number;
  readonly #settings: HostSettings;
  readonly #dir = mkdtempSync(join(tmpdir(), "etcd-ts-space-"));
  readonly #random = new SeededRandom(1);
  #failure: Error | undefined;

  constructor(settings: HostSettings) {
    this.#settings = settings;
    this.diskBytes = settings.diskBytes;
    replaceStatfs(async () => ({ blocks: 1, bsize: 1, bavail: this.freeBytes }));
  }

  get freeBytes(): number {
    return this.diskBytes - bytesBelow(this.#dir);
  }

  /** Starts the member on the host's files, and resolves when it serves. */
  async start(): Promise<void> {
    const { isCompressed, hasGoMember, options } = this.#settings;
    const thresholds = { largeFromBytes: 2 ** 26, compressionFromBytes: isCompressed ? 0 : 2 ** 28 };
    const note = (message: string, fields = {}) =>
      void this.log.push(`${this.clock.nowMs()} ${message} ${JSON.stringify(fields)}`);
    const ports = {
      clock: this.clock,
      random: this.#random,
      disk: new NodeDisk({ syncs: false }),
      log: { ...silentLogger, info: note, warn: note, error: note },
      metrics: new RecordedMetrics(),
      openBackend: (path: string) => LmdbBackend.open(path, undefined, thresholds),
      openNetwork: () => goNetwork,
      peerClient: new LonelyNetwork(),
      dns: { address: async (host: string) => host, services: async () => [] },
    };
    const onFatal = (error: Error) => {
      if (error !== killed) this.#failure = error;
    };

    const all = { ...baseOptions, dataDir: this.#dir, ...options };
    this.member = await this.finish(startMember(ports, all, { onFatal, onRemoved() {} }));
    await this.#until(() => this.member.serving);

    // As a learner, the Go member need not take part in Raft.
    const { membership } = this.member;
    const member = { id: 2n, name: "go", peerUrls: ["http://go:2380"], clientUrls: [], isLearner: true };
    if (hasGoMember && membership.members.length === 1) membership.apply({ type: "add", member });
  }

  /** Lets time pass as it really does, until the promise settles. Rejects if the member fails. */
  async finish<Result>(promise: Promise<Result>): Promise<Result> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => {
      isSettled = true;
    });
    await this.#until(() => isSettled);
    return promise;
  }

  /** Skips time. Work that is under way gets as much real time as a machine has while a client pauses. */
  async pass(ms: number): Promise<void> {
    for (const endMs = this.clock.nowMs() + ms; this.clock.nowMs() < endMs; ) {
      const { space, store } = this.member;
      await this.#until(() => this.clock.nowMs() >= endMs || !(store.isCompacting || space.report.isDefragmenting));
      this.clock.advance(Math.max(0, Math.min(100, endMs - this.clock.nowMs())));
      await this.finish(promises.stat(this.#dir));
    }
  }

  /** Stops the member, and removes its files. */
  async close(): Promise<void> {
    this.#failure = undefined;
    try {
      if (this.member !== undefined) await this.finish(this.member.stop());
    } finally {
      replaceStatfs(realStatfs);
      rmSync(this.#dir, { recursive: true, force: true });
    }
  }

  async #until(condition: () => boolean): Promise<void> {
    let idleTurns = 0;
    const deadlineMs = performance.now() + 300_000;
    for (let lastMs = Math.floor(performance.now()); !condition(); ) {
      if (this.#failure !== undefined) throw this.#failure;
      assert(lastMs < deadlineMs, "the member hangs");
      this.clock.runTurn();
      // A busy loop would take the CPU from the threads that it waits for.
      const hasWork = this.clock.turnPending || (this.clock.nextTimerMs() ?? Infinity) <= this.clock.nowMs();
      await (hasWork || idleTurns++ < 10 ? setImmediate() : setTimeout(1));

      // A stall of the test's own process must not look like a slow member.
      const nowMs = Math.floor(performance.now());
      this.clock.advance(Math.min(20, nowMs - lastMs));
      lastMs = nowMs;
    }
  }
}

/** A mock of `node:test` would keep every call, and with it every host, until the process ends. */
function replaceStatfs(statfs: (path: string) => Promise<object>): void {
  Object.assign(promises, { statfs });
  syncBuiltinESMExports();
}

function bytesBelow(path: string): number {
  try {
    const stats = statSync(path);
    return stats.isFile() ? stats.size : readdirSync(path).reduce((sum, name) => sum + bytesBelow(join(path, name)), 0);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return 0;
    throw error;
  }
}
