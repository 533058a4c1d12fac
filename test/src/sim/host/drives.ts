/**
 * The drives of one simulated host: the disk for the WAL and snapshots, and the backend. Both outlive the processes
 * that use them; a power cut loses a random subset of the unsynced writes. The drives can be slowed down, filled up,
 * corrupted or replaced.
 */
import type { Backend, Clock } from "@etcd-ts/server";
import {
  DiskError,
  type DiskOperation,
  FakeDisk,
  MemoryBackend,
  MemoryDisk,
  type SeededRandom,
} from "@etcd-ts/server/testing";

/** The process that uses the drives, and is notified of their faults. */
export interface DriveUser {
  readonly clock: Clock;
  /** Called when a disk operation of the process fails. */
  onTrouble(code: "ENOSPC" | "EIO"): void;
  /** Called as a disk operation of the process begins. */
  onOperation?(operation: DiskOperation): void;
}

/** An extra delay of up to `delayMs` for each operation: by default on both drives, or `only` on one. */
export interface Slowdown {
  readonly delayMs: number;
  readonly only?: "wal" | "store";
}

/** The operations that reach the device, and so can fail with EIO. */
const failingKinds: ReadonlySet<DiskOperation["kind"]> = new Set([
  "write",
  "datasync",
  "sync",
  "syncdir",
  "rename",
  "truncate",
  "preallocate",
]);
const damagedDirectories = ["/data/member/wal", "/data/member/snap"];

/** The simulated storage of one host: its file system and its backend store. */
export class Drives {
  readonly #random: SeededRandom;
  /** Minimum duration of an fsync, which differs between hosts. */
  readonly #syncMsMin: number;
  #disk: FakeDisk;
  #store = new MemoryDisk();
  #backend: MemoryBackend | undefined;
  readonly #slowdowns = new Set<Slowdown>();
  /** The size to which each WAL segment was last preallocated, by the path under which it was opened. */
  readonly #zeroedBytes = new Map<string, number>();
  #full = false;
  /** The number of disk operations up to and including the one that fails with EIO; 0 if none is to fail. */
  #failingIn = 0;

  constructor(random: SeededRandom) {
    this.#random = random;
    this.#syncMsMin = random.below(2) === 0 ? 0.25 : 2;
    this.#disk = new FakeDisk({ random, traced: false });
  }

  get disk(): FakeDisk {
    return this.#disk;
  }

  /** The committed content of the backend store. */
  get store(): MemoryDisk {
    return this.#store;
  }

  /** Attaches the disk to a new process, and returns that process's view of the disk. */
  attach(user: DriveUser): FakeDisk {
    this.#disk = this.#disk.killProcess({
      random: this.#random,
      clock: user.clock,
      tearsAtSectors: true,
      delayMs: (operation) => this.#delayMs(operation),
      fault: (operation) => {
        user.onOperation?.(operation);
        const code = this.#faultOf(operation);
        if (code !== undefined) user.onTrouble(code);
        return code;
      },
    });
    return this.#disk;
  }

  /** Opens the backend for the process that the disk is attached to. */
  openBackend(user: DriveUser): Backend {
    this.#backend = new MemoryBackend({ disk: this.#store, beforeCommit: () => this.#commitDelay(user) });
    return this.#backend;
  }

  /** Detaches the drives from a process that has exited, optionally with a power cut. */
  detach(isPowerCut: boolean): void {
    this.#backend?.crash({ keepsRunningCommit: this.#random.below(2) === 0 });
    this.#backend = undefined;
    this.#disk = isPowerCut ? this.#disk.cutPower() : this.#disk.killProcess();
  }

  /** Replaces the drives by new, empty ones. */
  replace(): void {
    this.#disk = new FakeDisk({ random: this.#random, traced: false });
    this.#store = new MemoryDisk();
  }

  /** Flips a random bit in the written part of a WAL or snapshot file. */
  async damage(): Promise<void> {
    const disk = this.#disk;
    const paths: string[] = [];
    for (const directory of damagedDirectories) {
      if ((await disk.stat(directory)) === undefined) continue;
      for (const name of await disk.readdir(directory)) paths.push(`${directory}/${name}`);
    }
    const written = paths.map((path) => ({ path, length: writtenLength(disk.contents(path)) }));
    const choices = written.filter(({ length }) => length > 0);
    if (choices.length === 0) return;
    const { path, length } = choices[this.#random.below(choices.length)]!;
    disk.flip(path, { position: this.#random.below(length), mask: 1 << this.#random.below(8) });
  }

  /** Schedules a power cut for `operations` disk operations from now. */
  cutPowerAfter(operations: number): void {
    this.#disk.cutPowerAt(this.#disk.operationCount + operations);
  }

  /** Makes one disk operation fail with EIO, `operations` from now. A failed fsync loses what it should have synced. */
  failAfter(operations: number): void {
    this.#failingIn = operations;
  }

  /** Delays later operations, until the returned function is called. */
  slowDown(slowdown: Slowdown): () => void {
    this.#slowdowns.add(slowdown);
    return () => void this.#slowdowns.delete(slowdown);
  }

  /** Makes the disk full, or frees it again. */
  fillUp(isFull: boolean): void {
    this.#full = isFull;
  }

  /** Clears the slow-disk and full-disk faults, and cancels a scheduled power cut or I/O error. */
  heal(): void {
    this.#slowdowns.clear();
    this.#full = false;
    this.#failingIn = 0;
    this.#disk.cutPowerAt(Number.POSITIVE_INFINITY);
  }

  #faultOf(operation: DiskOperation): "ENOSPC" | "EIO" | undefined {
    if (this.#failingIn > 0 && failingKinds.has(operation.kind) && --this.#failingIn === 0) return "EIO";
    if (this.#full) return grows(operation, this.#zeroedBytes.get(operation.path)) ? "ENOSPC" : undefined;

    if (operation.kind === "preallocate") this.#zeroedBytes.set(operation.path, operation.range!.sizeBytes);
    return undefined;
  }

  #delayMs({ kind, path }: DiskOperation): number {
    const isSync = kind === "datasync" || kind === "sync";
    let totalMs = isSync ? this.#syncMsMin + this.#random.below(1500) / 1024 : this.#random.below(200) / 1024;

    for (const { delayMs, only } of this.#slowdowns) {
      if (only === undefined || (isSync && path.startsWith(`/data/member/${only}`)))
        totalMs += this.#random.below(delayMs);
    }
    return totalMs;
  }

  #commitDelay({ clock, onTrouble }: DriveUser): Promise<void> {
    return new Promise((resolve, reject) => {
      clock.setTimer(0.5 + this.#delayMs({ kind: "sync", path: "/data/member/store" }) * 4, () => {
        if (!this.#full) return resolve();
        onTrouble("ENOSPC");
        reject(new DiskError("ENOSPC", { operation: "commit", path: "/data/member/store" }));
      });
    });
  }
}

/** Returns the length without trailing zeros, because WAL files are preallocated. */
function writtenLength(bytes: Uint8Array): number {
  let length = bytes.length;
  while (length > 0 && bytes[length - 1] === 0) length--;
  return length;
}

/** Returns whether an operation allocates disk space. `zeroedBytes` is the size to which its file was preallocated. */
function grows({ kind, path, range }: DiskOperation, zeroedBytes = Number.POSITIVE_INFINITY): boolean {
  if (kind === "preallocate" || kind === "create" || kind === "mkdir") return true;
  return kind === "write" && (!path.includes("/wal/") || range!.position + range!.sizeBytes > zeroedBytes);
}
