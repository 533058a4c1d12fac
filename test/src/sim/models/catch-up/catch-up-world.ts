/** A cluster with tiny WAL segments and steady writes, for followers that catch up slowly. */

import { PutRequest } from "@etcd-ts/proto";
import type { Member } from "@etcd-ts/server";
import { dataDir } from "../../host/config-of.ts";
import type { Machine } from "../operations/machine.ts";
import { OperationsWorld, RunFailedError } from "../operations/operations-world.ts";

/** The time between two writes. */
export const stepMs = 400;
/** The entries between two Raft snapshots. */
export const snapshotCount = 20;
const snapshotCatchupEntries = 2;
/** The most applied entries that the log in memory has. */
export const cachedCountMax = snapshotCount + snapshotCatchupEntries;

const plain = { joins: false, hasWitness: false, hasBackup: false, removesDeadMembers: false };
const walDir = `${dataDir}/member/wal`;

/** The machines of one run, and the settings that decide what their leader's WAL keeps. */
export class CatchUpWorld extends OperationsWorld {
  /** The value of `--max-wals`, where 0 keeps all segments. */
  readonly maxWals = this.pick([0, 1, 2, 6]);
  /** False if the members run with `--snapshot-catchup-entries`. */
  readonly catchesUpFromWal = !this.oneIn(3);
  /** Whether the leader's disk has no room to keep segments for a follower. */
  readonly isDiskShort = this.oneIn(6);
  #leader: Machine | undefined;

  constructor(seed: number) {
    super(seed, { ...plain, size: seed % 2 === 0 ? 5 : 3 });

    const settings = {
      snapshotCount,
      snapshotCatchupEntries,
      maxWals: this.maxWals,
      catchesUpFromWal: this.catchesUpFromWal,
      walTuning: { segmentSizeBytes: 4096 },
      raftTuning: { messageBytesMax: 512, inflightMessagesMax: 2 },
    };
    for (const machine of this.machines) machine.settings = settings;
  }

  /** The machine that leads for the whole run. */
  get leader(): Machine {
    return this.#leader!;
  }

  get leading(): Member {
    return this.leader.member!;
  }

  /** Starts all machines, and resolves when they have a leader and a first write. */
  async start(): Promise<void> {
    for (const machine of this.machines) machine.start();
    while (!this.isWhole() && this.clock.nowMs() < 30_000) await this.rest(stepMs);
    this.require(this.isWhole(), "the cluster does not start");

    this.#leader = this.leaders[0];
    if (this.isDiskShort) this.leader.volume.disk.freeBytes = async () => 400e6;
    await this.step();
  }

  /** Writes once, and lets `stepMs` pass. */
  async step(): Promise<void> {
    const request = PutRequest.create({ key: Uint8Array.of(97 + this.random.below(8)), value: new Uint8Array(100) });
    this.leading.propose("put", PutRequest.encode(request), () => {});
    await this.rest(stepMs);
  }

  /** Lets time pass without a write. Throws `RunFailedError` after a violation. */
  async rest(durationMs: number): Promise<void> {
    await this.runUntil(this.clock.nowMs() + durationMs);
    if (this.complaints.length > 0) throw new RunFailedError();
  }

  /** Ends the run with a violation, unless the condition holds. */
  require(condition: boolean, complaint: string): void {
    if (condition) return;
    this.complain(complaint);
    throw new RunFailedError();
  }

  /** Returns the first index of each segment of the leader's WAL, oldest first. */
  segmentStarts(): number[] {
    const names = [...this.leader.volume.disk.durableEntries(walDir)!.keys()].filter((name) => name.endsWith(".wal"));
    return names.sort().map((name) => Number.parseInt(name.slice(17, 33), 16));
  }

  /** Returns whether the leader keeps a segment that neither `--max-wals` nor its last snapshots account for. */
  keepsSpareSegment(): boolean {
    const starts = this.segmentStarts();
    // Segments are removed at snapshots, so one more may have begun since.
    if (this.maxWals === 0 || starts.length <= this.maxWals + 1) return false;
    return starts[1]! < this.leading.appliedIndex - 2 * snapshotCount;
  }
}
