/**
 * An in-memory disk for embedded members. Writes are immediately durable for the lifetime of the object. `copy` returns
 * the files that a member would find if it were killed now and restarted.
 */
import { SparseBytes } from "../../lib/sparse-bytes.ts";
import {
  type DirectoryLock,
  type Disk,
  type DiskDone,
  DiskError,
  type DiskFile,
  type DiskStat,
  diskErrorCodes,
  type OpenMode,
} from "../../ports/index.ts";

interface RamFile {
  bytes: SparseBytes;
  /** The open file that holds the lock. */
  lockHolder: object | undefined;
}

const freeBytesAlways = 2 ** 40;

/** An in-memory implementation of `Disk`. */
export class RamDisk implements Disk {
  /** Files by path; `undefined` marks a directory. The root always exists. */
  readonly #nodes = new Map<string, RamFile | undefined>([["", undefined]]);

  /** Returns a disk with the same files, none of them open or locked. */
  copy(): RamDisk {
    const copy = new RamDisk();
    for (const [path, file] of this.#nodes)
      copy.#nodes.set(path, file && { bytes: file.bytes.clone(), lockHolder: undefined });
    return copy;
  }

  async mkdir(path: string): Promise<void> {
    const wanted = normal(path);
    for (let end = wanted.indexOf("/"); end >= 0; end = wanted.indexOf("/", end + 1))
      this.#makeDirectory(wanted.slice(0, end));
    this.#makeDirectory(wanted);
  }

  async readdir(path: string): Promise<string[]> {
    const directory = normal(path);
    if (!this.#isDirectory(directory)) throw failure("notFound", "readdir", path);
    const below = [...this.#nodes.keys()].filter((one) => one !== "" && parentOf(one) === directory);
    return below.map((one) => one.slice(one.lastIndexOf("/") + 1)).sort();
  }

  async stat(path: string): Promise<DiskStat | undefined> {
    const found = normal(path);
    if (!this.#nodes.has(found)) return undefined;
    const file = this.#nodes.get(found);
    return file === undefined ? { kind: "directory", sizeBytes: 0 } : { kind: "file", sizeBytes: file.bytes.sizeBytes };
  }

  async rename(from: string, to: string): Promise<void> {
    const source = normal(from);
    const target = normal(to);
    if (!this.#nodes.has(source)) throw failure("notFound", "rename", from);
    if (!this.#isDirectory(parentOf(target))) throw failure("notFound", "rename", to);
    const moved = this.#tree(source).map((path) => [path, this.#nodes.get(path)] as const);
    for (const path of [...this.#tree(target), ...this.#tree(source)]) this.#nodes.delete(path);
    for (const [path, node] of moved) this.#nodes.set(target + path.slice(source.length), node);
  }

  async remove(path: string): Promise<void> {
    for (const one of this.#tree(normal(path))) this.#nodes.delete(one);
  }

  async syncDirectory(path: string): Promise<void> {
    if (!this.#isDirectory(normal(path))) throw failure("notFound", "syncdir", path);
  }

  async lockDirectory(path: string): Promise<DirectoryLock> {
    const name = `${path}/LOCK`;
    const file = await this.open(name, this.#nodes.has(normal(name)) ? "write" : "create");
    if (!file.tryLock()) throw failure("locked", "lock", name);
    return { release: () => file.close() };
  }

  async freeBytes(): Promise<number> {
    return freeBytesAlways;
  }

  async open(path: string, mode: OpenMode): Promise<DiskFile> {
    const wanted = normal(path);
    let file = this.#nodes.get(wanted);
    if (mode === "create") {
      if (!this.#isDirectory(parentOf(wanted))) throw failure("notFound", "create", path);
      if (this.#isDirectory(wanted)) throw failure("exists", "create", path);
      file ??= { bytes: new SparseBytes(), lockHolder: undefined };
      file.bytes.resize(0);
      this.#nodes.set(wanted, file);
    }
    if (file === undefined) throw failure("notFound", "open", path);
    return new OpenRamFile(path, file);
  }

  #isDirectory(path: string): boolean {
    return this.#nodes.has(path) && this.#nodes.get(path) === undefined;
  }

  #makeDirectory(path: string): void {
    if (this.#nodes.get(path) !== undefined) throw failure("exists", "mkdir", path);
    this.#nodes.set(path, undefined);
  }

  /** Returns the paths of a node and all its descendants. */
  #tree(path: string): string[] {
    return [...this.#nodes.keys()].filter((one) => one === path || one.startsWith(`${path}/`));
  }
}

class OpenRamFile implements DiskFile {
  readonly path: string;
  readonly #file: RamFile;

  constructor(path: string, file: RamFile) {
    this.path = path;
    this.#file = file;
  }

  tryLock(): boolean {
    this.#file.lockHolder ??= this;
    return this.#file.lockHolder === this;
  }

  async sizeBytes(): Promise<number> {
    return this.#file.bytes.sizeBytes;
  }

  async read(into: Uint8Array, position: number): Promise<number> {
    return this.#file.bytes.read(into, position);
  }

  write(chunks: readonly Uint8Array[], position: number, done: DiskDone): void {
    this.writeNow(chunks, position);
    done();
  }

  writeNow(chunks: readonly Uint8Array[], position: number): void {
    let at = position;
    for (const chunk of chunks) {
      this.#file.bytes.write(chunk, at);
      at += chunk.byteLength;
    }
  }

  async truncate(sizeBytes: number): Promise<void> {
    this.#file.bytes.resize(sizeBytes);
  }

  async preallocate(sizeBytes: number): Promise<void> {
    this.#file.bytes.resize(Math.max(sizeBytes, this.#file.bytes.sizeBytes));
  }

  datasync(done: DiskDone): void {
    done();
  }

  async sync(): Promise<void> {}

  async close(): Promise<void> {
    if (this.#file.lockHolder === this) this.#file.lockHolder = undefined;
  }
}

/** Normalizes a path by removing empty and `.` segments. */
function normal(path: string): string {
  return path
    .split("/")
    .filter((part) => part !== "" && part !== ".")
    .join("/");
}

function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf("/")));
}

function failure(code: keyof typeof diskErrorCodes, operation: string, path: string): DiskError {
  return new DiskError(diskErrorCodes[code], { operation, path });
}
