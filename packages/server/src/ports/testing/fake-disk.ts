/**
 * An in-memory disk that loses unsynced data in a power cut. Every operation but a read has a number and a line in the
 * trace, so a test can compare the order of writes and syncs with a golden file, and cut the power before any of them.
 *
 * After `cutPower` or `cutPowerAt` this disk is off: asynchronous operations never complete, and synchronous ones throw
 * `PowerCutError`. The surviving state is a new disk, chosen with the seeded random numbers. `killProcess` is a milder
 * crash: files keep their visible content, and locks and open files are released. Without a clock every operation
 * completes at once (promises in a microtask, callbacks before the call returns); with one, after `delayMs`.
 */

import { assert } from "../../lib/assert.ts";
import {
  type Clock,
  type DirectoryLock,
  type Disk,
  DiskError,
  type DiskFile,
  type DiskStat,
  diskErrorCodes,
  type OpenMode,
  type Random,
} from "../index.ts";
import type { DiskFault, DiskOperation } from "./disk-operation.ts";
import { FakeDirectory, type FakeNode } from "./fake-directory.ts";
import { FakeFile, type Survival, sectorBytes, survivals } from "./fake-file.ts";
import { FakeOpenFile } from "./fake-open-file.ts";
import { OpenFiles } from "./open-files.ts";

/** Options of a fake disk. Without hooks, operations never fail and take no time. */
export interface FakeDiskOptions {
  readonly random: Random;
  readonly clock?: Clock;
  /** Returns how long an operation takes, in milliseconds. It has an effect only if `clock` is set. */
  readonly delayMs?: (operation: DiskOperation) => number;
  readonly fault?: (operation: DiskOperation) => DiskFault | undefined;
  /** Maximum total size of all files in bytes. Growing a file beyond this total fails with ENOSPC. */
  readonly capacityBytes?: number;
  /**
   * Whether a failing write stores whole sectors only, as one to Linux's page cache does. By default it ends at any
   * byte.
   */
  readonly tearsAtSectors?: boolean;
  /** Whether to record operations in the trace, which long simulations do not need. Default true. */
  readonly traced?: boolean;
  /** Whether to allow what Windows refuses: see `OpenFiles`. */
  readonly isPosix?: boolean;
}

const traceLinesMax = 1_000_000;
/**
 * Returns a new promise that never settles. A single shared promise would keep every simulated process that awaits it
 * in memory.
 */
const stopped = () => new Promise<never>(() => {});

/** The disk of one simulated machine. */
export class FakeDisk implements Disk {
  readonly #options: FakeDiskOptions;
  readonly #root: FakeDirectory;
  readonly #trace: string[] = [];
  readonly openFiles = new OpenFiles();
  #operationCount = 0;
  #cutAt = Number.POSITIVE_INFINITY;
  #reportOff: () => void = () => {};
  #isOff = false;
  /** Resolves when the simulated power cut happens. */
  readonly whenOff: Promise<void>;
  /** Called as each operation begins, with its injected fault. The disks that succeed this one do not inherit it. */
  onOperation: ((operation: DiskOperation, fault: DiskFault | undefined) => void) | undefined;

  constructor(options: FakeDiskOptions, root: FakeDirectory = new FakeDirectory()) {
    this.#options = options;
    this.#root = root;
    this.whenOff = new Promise((resolve) => {
      this.#reportOff = resolve;
    });
  }

  get isOff(): boolean {
    return this.#isOff;
  }

  /** The number of operations so far, not counting those that only read. */
  get operationCount(): number {
    return this.#operationCount;
  }

  /** Returns the operations so far, one line each, in order. */
  trace(): string {
    return this.#trace.map((line) => `${line}\n`).join("");
  }

  /** Turns the power off as operation `number` (the next one is `operationCount + 1`) begins. */
  cutPowerAt(number: number): void {
    this.#cutAt = number;
  }

  /**
   * Turns the power off, and returns a new disk with the surviving state. `options` override this disk's options for
   * the new one.
   */
  cutPower(options: Partial<FakeDiskOptions> & { survival?: Survival } = {}): FakeDisk {
    this.#turnOff();
    const { random } = this.#options;
    const survival = options.survival ?? survivals[random.below(survivals.length)]!;
    return new FakeDisk({ ...this.#options, ...options }, this.#root.afterPowerCut(survival, random));
  }

  /** Returns an independent disk with everything that was written, synced or not, to simulate a cloned machine. */
  copy(): FakeDisk {
    return new FakeDisk(this.#options, this.#root.afterPowerCut("all", this.#options.random));
  }

  /** Returns an independent disk without faults or delays, with any sectors that a power cut now might keep. */
  afterPowerCut(random: FakeDiskOptions["random"]): FakeDisk {
    return new FakeDisk({ random, traced: false }, this.#root.afterPowerCut("mixed", random));
  }

  /** Simulates a process crash. Returns a new disk with the same file contents, and without open files or locks. */
  killProcess(options: Partial<FakeDiskOptions> = {}): FakeDisk {
    this.#turnOff();
    unlockAll(this.#root);
    return new FakeDisk({ ...this.#options, ...options }, this.#root);
  }

  /** Simulates disk corruption by flipping the bits of `mask` in one byte of a file. */
  flip(path: string, at: { position: number; mask: number }): void {
    this.#file(path, "flip").flip(at.position, at.mask);
  }

  /** Returns a file's current contents, including unsynced writes; not traced. */
  contents(path: string): Uint8Array {
    return this.#file(path, "read").toBytes();
  }

  /** Returns the entries of a directory that are certain to survive a power cut, if the directory itself is. */
  durableEntries(path: string): ReadonlyMap<string, FakeNode> | undefined {
    let node: FakeNode | undefined = this.#root;
    for (const part of parts(path)) node = node?.kind === "directory" ? node.durable.get(part) : undefined;
    return node?.kind === "directory" ? node.durable : undefined;
  }

  /** Creates a file that is already durable, and any missing parent directories. The operation is not traced. */
  place(path: string, bytes: Uint8Array): void {
    const file = new FakeFile();
    file.write(bytes, 0);
    file.sync(1);
    const { parent, name } = this.#makeParents(path);
    parent.change([[name, file]]);
    this.#syncPath(path);
  }

  mkdir(path: string): Promise<void> {
    return this.run({ kind: "mkdir", path }, () => {
      const { parent, name } = this.#makeParents(path);
      if (parent.get(name) === undefined) parent.change([[name, new FakeDirectory()]]);
    });
  }

  async readdir(path: string): Promise<string[]> {
    if (this.#isOff) return stopped();
    return this.#directory(path, "readdir").names();
  }

  async stat(path: string): Promise<DiskStat | undefined> {
    if (this.#isOff) return stopped();
    const node = this.nodeAt(path);
    return node === undefined ? undefined : { kind: node.kind, sizeBytes: node.sizeBytes };
  }

  rename(from: string, to: string): Promise<void> {
    return this.run({ kind: "rename", path: `${from} ${to}` }, () => {
      const node = this.nodeAt(from);
      if (node === undefined) throw failure("notFound", "rename", from);
      if (this.#options.isPosix !== true) this.openFiles.rename(from, to);
      const source = this.#makeParents(from);
      const target = this.#makeParents(to);
      if (source.parent !== target.parent) {
        // Each directory is synced by itself, so a power cut can leave both names, or neither.
        target.parent.change([[target.name, node]]);
        return source.parent.change([[source.name, undefined]]);
      }
      source.parent.change([
        [source.name, undefined],
        [target.name, node],
      ]);
    });
  }

  remove(path: string): Promise<void> {
    return this.run({ kind: "remove", path }, () => {
      if (this.nodeAt(path) === undefined) return;
      if (this.#options.isPosix !== true) this.openFiles.remove(path);
      const { parent, name } = this.#makeParents(path);
      parent.change([[name, undefined]]);
    });
  }

  syncDirectory(path: string): Promise<void> {
    const directory = this.#isOff ? undefined : this.nodeAt(path);
    const count = directory?.kind === "directory" ? directory.unsyncedCount : 0;
    return this.run({ kind: "syncdir", path }, (fault) => {
      if (fault !== "skip") this.#directory(path, "syncdir").sync(count);
    });
  }

  async lockDirectory(path: string): Promise<DirectoryLock> {
    const name = `${path}/LOCK`;
    const file = await this.open(name, (await this.stat(name)) === undefined ? "create" : "write");
    if (file.tryLock()) return { release: () => file.close() };
    await file.close();
    throw failure("locked", "lock", name);
  }

  async freeBytes(): Promise<number> {
    return (this.#options.capacityBytes ?? 2 ** 40) - usedBytes(this.#root);
  }

  open(path: string, mode: OpenMode): Promise<DiskFile> {
    assert(["read", "write", "create"].includes(mode), "a file is opened in a mode that the real disk knows");
    const kind = mode === "create" ? "create" : "open";
    return this.run(
      { kind, path },
      () => new FakeOpenFile(this, path, mode === "create" ? this.#create(path) : this.#file(path, "open")),
    );
  }

  /**
   * Runs an asynchronous operation, with the tracing, faults and delay that the options specify. Public for
   * `FakeOpenFile`.
   */
  run<T>(operation: DiskOperation, act: (fault: DiskFault | undefined) => T): Promise<T> {
    if (this.#isOff) return stopped();
    return new Promise((resolve, reject) => {
      this.start(operation, (fault) => {
        try {
          if (fault !== undefined && fault !== "skip")
            throw new DiskError(fault, { operation: operation.kind, path: operation.path });
          resolve(act(fault));
        } catch (error) {
          reject(error);
        }
      });
    });
  }

  /**
   * Counts and traces an operation, then calls `end` with its injected fault after its delay, unless the power is off
   * by then.
   */
  start(operation: DiskOperation, end: (fault: DiskFault | undefined) => void): void {
    const fault = this.begin(operation);
    if (this.#isOff) return;
    const delayMs = this.#options.delayMs?.(operation) ?? 0;
    const { clock } = this.#options;
    if (clock === undefined || delayMs === 0) end(fault);
    else
      clock.setTimer(delayMs, () => {
        if (!this.#isOff) end(fault);
      });
  }

  /** Counts and traces an operation, and returns its injected fault. The simulated power cut may happen here. */
  begin(operation: DiskOperation): DiskFault | undefined {
    if (this.#isOff) return undefined;
    this.#operationCount++;
    if (this.#operationCount >= this.#cutAt) this.#turnOff();
    if (this.#options.traced !== false) this.#addLine(operation);
    if (this.#isOff) return undefined;

    const fault = this.#options.fault?.(operation);
    this.onOperation?.(operation, fault);
    return fault;
  }

  #addLine({ kind, path, range }: DiskOperation): void {
    assert(this.#trace.length < traceLinesMax, "the trace of a fake disk is full");
    const suffix = range === undefined ? "" : ` ${range.position}+${range.sizeBytes}`;
    this.#trace.push(`${kind} ${path}${suffix}`);
  }

  /** Throws ENOSPC if growing a file by `byBytes` would exceed the disk's capacity. */
  reserve(byBytes: number, path: string): void {
    const { capacityBytes } = this.#options;
    if (capacityBytes === undefined || byBytes <= 0) return;
    if (usedBytes(this.#root) + byBytes > capacityBytes) throw failure("noSpace", "write", path);
  }

  /** Returns a random number from 0 to `bytes`: the number of bytes that a failing write at `position` stores. */
  tornLength(bytes: number, position: number): number {
    const length = this.#options.random.below(bytes + 1);
    return this.#options.tearsAtSectors === true ? Math.max(0, length - ((position + length) % sectorBytes)) : length;
  }

  #turnOff(): void {
    if (this.#isOff) return;
    this.#isOff = true;
    this.#reportOff();
  }

  #create(path: string): FakeFile {
    const { parent, name } = this.#parent(path);
    const present = parent.get(name);
    if (present?.kind === "directory") throw failure("exists", "create", path);
    if (present !== undefined) {
      present.resize(0);
      return present;
    }
    if (this.#options.isPosix !== true) this.openFiles.create(path);
    const file = new FakeFile();
    parent.change([[name, file]]);
    return file;
  }

  /** Returns the file or directory that is now at a path, durable or not; not traced. */
  nodeAt(path: string): FakeNode | undefined {
    let node: FakeNode | undefined = this.#root;
    for (const part of parts(path)) node = node?.kind === "directory" ? node.get(part) : undefined;
    return node;
  }

  #file(path: string, operation: string): FakeFile {
    const node = this.nodeAt(path);
    if (node?.kind !== "file") throw failure("notFound", operation, path);
    return node;
  }

  #directory(path: string, operation: string): FakeDirectory {
    const node = this.nodeAt(path);
    if (node?.kind !== "directory") throw failure("notFound", operation, path);
    return node;
  }

  #parent(path: string): { parent: FakeDirectory; name: string } {
    const names = parts(path);
    const name = names.pop();
    assert(name !== undefined, "a path has a last part");
    return { parent: this.#directory(names.join("/"), "create"), name };
  }

  #syncPath(path: string): void {
    let node: FakeNode | undefined = this.#root;
    for (const part of parts(path)) {
      if (node?.kind !== "directory") return;
      node.sync(node.unsyncedCount);
      node = node.get(part);
    }
  }

  #makeParents(path: string): { parent: FakeDirectory; name: string } {
    let parent = this.#root;
    for (const part of parts(path).slice(0, -1)) {
      const next = parent.get(part) ?? new FakeDirectory();
      if (next.kind !== "directory") throw failure("exists", "mkdir", path);
      if (parent.get(part) === undefined) parent.change([[part, next]]);
      parent = next;
    }
    return { parent, name: parts(path).at(-1)! };
  }
}

function failure(code: keyof typeof diskErrorCodes, operation: string, path: string): DiskError {
  return new DiskError(diskErrorCodes[code], { operation, path });
}

function parts(path: string): string[] {
  return path.split("/").filter((part) => part !== "" && part !== ".");
}

function usedBytes(node: FakeNode): number {
  if (node.kind === "file") return node.sizeBytes;
  return node.nodes().reduce((sum, child) => sum + usedBytes(child), 0);
}

function unlockAll(node: FakeNode): void {
  if (node.kind === "file") node.lockHolder = undefined;
  else for (const child of node.nodes()) unlockAll(child);
}
