/**
 * Checks a member's stored state as it is written. Each check states what a power failure at this moment would need,
 * so none waits for a crash to expose a missing fsync or a wrong order.
 */
import type { Entry, HardState } from "@etcd-ts/raft";
import { type DiskOperation, type DurableWal, type FakeDisk, memberPaths, SeededRandom } from "@etcd-ts/server/testing";
import type { Complain } from "../bugs.ts";
import type { ObservedMember } from "./observed-member.ts";
import { overlookedDamage } from "./wal-damage.ts";
import { faultOfRecovery, hasBytesAfter } from "./wal-recovery.ts";

/** One in this many syncs of the WAL is checked with a power failure, because that takes a copy of the disk. */
const syncsPerRecovery = 20;
/** One in this many is also checked with damaged copies. It is a multiple of `syncsPerRecovery`. */
const syncsPerDamage = 100;

const hex = (value: number | bigint) => value.toString(16).padStart(16, "0");
const firstIndexOf = (segment: string) => Number.parseInt(segment.slice(17, 33), 16);

/** The checks of the WAL, the snapshot files and the store of one run of a member. */
export class StorageChecks {
  /** Called when a segment is complete, because the next one begins. */
  onSegmentBegun = () => {};
  readonly #observed: ObservedMember;
  readonly #disk: FakeDisk;
  readonly #paths: ReturnType<typeof memberPaths>;
  readonly #markPath: string;
  readonly #complain: Complain;
  /** The durable hard state and snapshot index at the last check. */
  #hardState: HardState;
  #snapshotIndex: number;
  /** The last applied entry, until it is durable. */
  #ahead: Entry | undefined;
  /** The names before and after its rename of the segment that was begun last. */
  #begun: readonly string[] = [];
  #isMarkWritten = false;
  #hasDiskFailed = false;
  #syncCount = 0;

  constructor(observed: ObservedMember, disk: FakeDisk, complain: Complain) {
    const { options, events } = observed.member;
    this.#observed = observed;
    this.#disk = disk;
    this.#paths = memberPaths(options);
    this.#markPath = `${this.#paths.wal}/synced.tmp`;
    this.#hardState = observed.disk.hardState;
    this.#snapshotIndex = observed.disk.snapshot.index;
    this.#complain = (text) => {
      if (!observed.hasEnded) complain(`${observed.name} ${text}`);
    };

    disk.onOperation = (operation, fault) => {
      this.#hasDiskFailed ||= fault !== undefined;
      if (!observed.hasEnded) this.#checkOperation(operation);
    };
    events.backendCommitted.subscribe(() => this.#checkStore());
    // This event also follows the installation of a snapshot, which replaces the store without a commit.
    events.membersChanged.subscribe(() => this.#checkStore());
    events.entriesApplied.subscribe((entries) => {
      this.#ahead = entries.at(-1) ?? this.#ahead;
    });
    this.#checkRepair();
  }

  /** Whether the member has applied an entry that is not durable in its WAL. */
  get isAheadOfDisk(): boolean {
    if (this.#ahead !== undefined && this.#isDurable(this.#ahead)) this.#ahead = undefined;
    return this.#ahead !== undefined;
  }

  /** Runs the checks that need the result of an operation. */
  afterEvent(): void {
    if (this.#isMarkWritten) {
      this.#isMarkWritten = false;
      this.#checkMark();
      this.#checkRecords();
    }
    if (this.isAheadOfDisk) this.#checkBarrier(this.#ahead!);
  }

  /** Checks that a graceful shutdown on a working disk has made everything durable. */
  stopped(): void {
    const { member, disk } = this.#observed;
    if (this.#hasDiskFailed || member.lifetime.failure !== undefined) return;

    this.#requireSyncedTail("has shut down");
    if (disk.hardState.commit < member.appliedIndex)
      this.#complain(`has shut down before the commit of its applied entry ${member.appliedIndex} is durable`);

    const { index, close } = member.stateReader.committed();
    close();
    if (index < member.store.appliedIndex)
      this.#complain(`has shut down with entry ${member.store.appliedIndex} applied, but only ${index} in its store`);
  }

  /** Checks that a start has left nothing after the last record. */
  #checkRepair(): void {
    const end = this.#observed.durableEnd;
    if (hasBytesAfter(this.#disk, this.#paths.wal, end)) this.#complain(`starts with a torn write left in ${end.name}`);
  }

  /** Checks the lock, and for some syncs what a power failure during them would leave. */
  #checkSync(): void {
    this.#requireLock("its WAL");
    if (this.#hasDiskFailed || ++this.#syncCount % syncsPerRecovery !== 0) return;

    if (this.#syncCount % syncsPerDamage === 0) this.#checkDamage();
    this.#checkRecovery();
  }

  #checkRecovery(): void {
    const copy = this.#disk.afterPowerCut(new SeededRandom(this.#syncCount));
    void faultOfRecovery(copy, this.#paths.wal, this.#observed.disk.copy())
      .catch((error: unknown) => `fail with ${String(error)}`)
      .then((fault) => fault && this.#complain(`would ${fault} after a power failure now`));
  }

  #checkOperation({ kind, path }: DiskOperation): void {
    const { wal, snapshots } = this.#paths;
    if (!path.startsWith(wal) && !path.startsWith(snapshots)) return;

    if (kind === "write" && path === this.#markPath) this.#isMarkWritten = true;
    else if (kind === "write" && this.#begun.includes(path)) this.#checkBegun();
    else if (kind === "datasync" && path.startsWith(wal)) this.#checkSync();
    else if (kind === "rename") this.#checkRename(path);
    else if (kind === "remove") this.#checkRemoval(path);
  }

  /** Checks that a file gets its final name only when it is durable, and a segment only after its predecessors. */
  #checkRename(paths: string): void {
    const [from, to] = paths.split(" ") as [string, string];
    if (this.#isUnsynced(from)) this.#complain(`publishes ${to} before its content is durable`);
    if (!to.endsWith(".wal")) return;

    this.#begun = [from, to];
    this.#requireSyncedTail("begins a WAL segment");
    this.#checkRecords();
    this.onSegmentBegun();

    const { last } = this.#observed.disk;
    if (firstIndexOf(to.slice(to.lastIndexOf("/") + 1)) <= last.index)
      this.#complain(`begins the segment ${to}, although an earlier one has entry ${last.index}`);
  }

  /** Checks that a segment takes its first records only once its name is durable. */
  #checkBegun(): void {
    const name = this.#begun[1]!.slice(this.#paths.wal.length + 1);
    this.#begun = [];
    if (!this.#disk.durableEntries(this.#paths.wal)?.has(name))
      this.#complain(`writes to ${name} before that name is durable`);
  }

  /** Checks that a restart from the newest durable snapshot does not need a file. */
  #checkRemoval(path: string): void {
    const { index } = this.#observed.disk.snapshot;
    const name = path.slice(path.lastIndexOf("/") + 1);
    const segments = [...(this.#disk.durableEntries(this.#paths.wal)?.keys() ?? [])];
    const replaces = (other: string) => other.endsWith(".wal") && other > name && firstIndexOf(other) <= index;

    const isNeeded = name.endsWith(".wal") ? !segments.some(replaces) : name.endsWith(`-${hex(index)}.snap`);
    if (isNeeded) this.#complain(`removes ${name}, which a restart from its snapshot at entry ${index} needs`);
  }

  /** Checks that the durable hard state only advances, and that a durable snapshot record has its file. */
  #checkRecords(): void {
    const { hardState, snapshot } = this.#observed.disk;
    const { term, vote, commit } = this.#hardState;
    this.#hardState = hardState;

    const isVoteChanged = hardState.term === term && vote !== 0n && hardState.vote !== vote;
    if (hardState.term < term || hardState.commit < commit || isVoteChanged)
      this.#complain("has overwritten its durable term, vote or commit index with an older one");

    if (snapshot.index === this.#snapshotIndex) return;
    this.#snapshotIndex = snapshot.index;
    if (!this.#disk.durableEntries(this.#paths.snapshots)?.has(`${hex(snapshot.term)}-${hex(snapshot.index)}.snap`))
      this.#complain(`records the snapshot at entry ${snapshot.index} before its file is durable`);

    // The next append would hide what a received snapshot has failed to replace.
    if (snapshot.index > this.#observed.member.appliedIndex && !this.#hasDiskFailed) this.#checkRecovery();
  }

  /** Checks that the sync mark is not ahead of the WAL, which a restart would take for lost data. */
  #checkMark(): void {
    const mark = this.#readMark();
    if (mark === undefined) return;

    const { name, offset } = mark;
    const end = this.#observed.durableEnd;
    if (name > end.name || (name === end.name && offset > end.offset))
      this.#complain(`marks ${name} as synced up to byte ${offset} before that is durable`);
  }

  /** Checks that a restart would notice the loss of records that are marked as synced. */
  #checkDamage(): void {
    const { wal } = this.#paths;
    const mark = this.#readMark();
    if (mark?.name !== this.#observed.durableEnd.name) return;

    const names = [...this.#disk.durableEntries(wal)!.keys()].filter((name) => name.endsWith(".wal"));
    const present = [...names, "synced.tmp"].filter((name) => this.#disk.nodeAt(`${wal}/${name}`) !== undefined);
    const files = new Map(present.map((name) => [name, this.#disk.contents(`${wal}/${name}`)]));
    void overlookedDamage({ files, markedSegment: mark.name, markedBytes: mark.offset }, new SeededRandom(mark.offset))
      .catch((error: unknown) => `damage, and fail with ${String(error)}`)
      .then((damage) => damage && this.#complain(`would overlook ${damage}`));
  }

  #readMark(): DurableWal["end"] | undefined {
    const file = this.#disk.nodeAt(this.#markPath);
    const bytes = new Uint8Array(24);
    if (file?.kind !== "file" || file.read(bytes, 0) < bytes.length) return undefined;

    const view = new DataView(bytes.buffer);
    const name = `${hex(view.getBigUint64(0, true))}-${hex(view.getBigUint64(8, true))}.wal`;
    return { name, offset: Number(view.getBigUint64(16, true)) };
  }

  /** Checks that a backend commit that began now would wait for the applied entry, whether or not one does begin. */
  #checkBarrier(applied: Entry): void {
    const check = () => {
      if (!this.#isDurable(applied)) this.#complain(`lets its store take entry ${applied.index} before it is durable`);
    };

    const barrier = this.#observed.member.log.replicatedLog.whenAppliedDurable?.();
    if (barrier === undefined) check();
    else barrier.then(check, () => {});
  }

  /** Checks that a power failure would not leave the store ahead of the WAL. */
  #checkStore(): void {
    const { index, term, close } = this.#observed.member.stateReader.committed();
    close();
    if (index > 0 && !this.#isDurable({ index, term }))
      this.#complain(`has entry ${index} in its store, but not in its WAL`);
    this.#requireLock("its store");
  }

  #requireSyncedTail(action: string): void {
    const { name } = this.#observed.durableEnd;
    if (this.#isUnsynced(`${this.#paths.wal}/${name}`)) this.#complain(`${action} before ${name} is durable`);
  }

  #requireLock(written: string): void {
    if (!this.#observed.member.stopping) return;

    const lock = this.#disk.nodeAt(this.#paths.lock);
    if (lock?.kind === "file" && lock.lockHolder === undefined)
      this.#complain(`writes ${written} after it has unlocked its data directory`);
  }

  #isUnsynced(path: string): boolean {
    const file = this.#disk.nodeAt(path);
    return file?.kind === "file" && file.hasUnsyncedWrites;
  }

  #isDurable({ index, term }: Pick<Entry, "index" | "term">): boolean {
    return this.#observed.disk.holds(index, term);
  }
}
