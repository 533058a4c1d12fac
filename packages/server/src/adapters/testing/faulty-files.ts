/**
 * Injects faults below `NodeDisk`, by replacing functions of `node:fs`. Files are real; syncs are modelled, so that a
 * test can see what a power cut would leave. As on Linux, a failed sync drops its sectors: they stay readable, and no
 * later sync stores them unless they are written again. Directory entries count as durable at once; `FakeDisk` covers
 * their loss.
 */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import type { Random } from "../../ports/index.ts";

const sectorBytes = 512;

/**
 * Called before each intercepted write, truncation, sync, creation or rename; returns the error code that it fails
 * with, if any.
 */
export type FaultHook = (operation: string) => string | undefined;

interface FileState {
  durable: Buffer;
  readonly dropped: Set<number>;
}

type Call = (...args: unknown[]) => unknown;

/** Intercepts the writes and syncs of all files below one directory, until `restore` is called. */
export class FaultyFiles {
  hook: FaultHook = () => undefined;
  readonly #root: string;
  /** Paths of the watched descriptors. */
  readonly #paths = new Map<number, string>();
  /** File states by inode number, which survives a rename. */
  readonly #states = new Map<number, FileState>();

  readonly #undo: (() => void)[] = [];

  private constructor(root: string) {
    this.#root = root;
  }

  /** Starts intercepting operations on the files below `root`. */
  static async install(root: string): Promise<FaultyFiles> {
    const files = new FaultyFiles(root);
    const handle = await fs.promises.open(root, "r");
    files.#replaceHandleMethods(Object.getPrototypeOf(handle));
    await handle.close();
    files.#replaceDescriptorCalls();
    files.#replaceNameCalls();
    syncBuiltinESMExports();
    return files;
  }

  restore(): void {
    for (const undo of this.#undo) undo();
    syncBuiltinESMExports();
  }

  /**
   * Copies a directory as a power cut would leave it. Unsynced sectors are lost or, if `random` is given, each survives
   * with probability 1/2.
   */
  copyAfterPowerCut(from: string, { to, random }: { to: string; random?: Random | undefined }): void {
    fs.mkdirSync(to, { mode: 0o700 });
    for (const entry of fs.readdirSync(from, { withFileTypes: true })) {
      const source = join(from, entry.name);
      const target = join(to, entry.name);
      if (entry.isDirectory()) this.copyAfterPowerCut(source, { to: target, random });
      else this.#copyFile(source, { target, survives: () => random?.below(2) === 0 });
    }
  }

  #copyFile(source: string, { target, survives }: { target: string; survives: () => boolean }): void {
    let descriptor: number;
    try {
      descriptor = fs.openSync(source, "r");
    } catch (error) {
      // An operation on the thread pool has removed or renamed the file since the directory was listed.
      if ((error as NodeJS.ErrnoException).code === "ENOENT") return;
      throw error;
    }
    const state = this.#stateOf(descriptor);
    const current = contentsOf(descriptor);
    fs.closeSync(descriptor);
    const sizeBytes = survives() ? current.length : state.durable.length;
    fs.writeFileSync(target, merged(state, { current, sizeBytes, survives }));
  }

  #replace([owner, name]: [object, string], replacement: (...args: never[]) => unknown): void {
    const real: unknown = Reflect.get(owner, name);
    Reflect.set(owner, name, replacement);
    this.#undo.push(() => Reflect.set(owner, name, real));
  }

  #replaceHandleMethods(prototype: Record<string, Call>): void {
    const files = this;
    for (const name of ["write", "truncate", "sync", "datasync"]) {
      const real = prototype[name]!;
      this.#replace([prototype, name], async function (this: { fd: number }, ...args: unknown[]) {
        if (!files.#paths.has(this.fd)) return real.apply(this, args);
        if (name.endsWith("sync")) return files.#sync(this.fd);
        if (name === "write")
          files.#beforeWrite(this.fd, { position: args[3] as number, sizeBytes: args[2] as number });
        else files.#inject(`truncate ${files.#paths.get(this.fd)}`);
        return real.apply(this, args);
      });
    }
  }

  #replaceDescriptorCalls(): void {
    const total = (chunks: unknown) => (chunks as Uint8Array[]).reduce((sum, { length }) => sum + length, 0);
    const writev = ([fd, chunks, position]: unknown[]) =>
      this.#beforeWrite(fd as number, { position: position as number, sizeBytes: total(chunks) });
    const write = ([fd, , , sizeBytes, position]: unknown[]) =>
      this.#beforeWrite(fd as number, { position: position as number, sizeBytes: sizeBytes as number });
    const sync = ([fd]: unknown[]) => this.#sync(fd as number);
    const calls = fs as unknown as Record<string, Call>;
    const before = { writeSync: write, writevSync: writev, writev, fdatasyncSync: sync, fdatasync: sync };
    for (const [name, act] of Object.entries(before)) {
      const real = calls[name]!;
      const finish = (args: unknown[], error: unknown) => setImmediate(args.at(-1) as Call, error);
      this.#replace([calls, name], (...args: unknown[]) => {
        if (!this.#isWatched(args[0] as number)) return real(...args);
        try {
          act(args);
        } catch (error) {
          if (name.endsWith("Sync")) throw error;
          return finish(args, error);
        }
        if (act !== sync) return real(...args);
        return name === "fdatasync" ? finish(args, null) : undefined;
      });
    }
  }

  #replaceNameCalls(): void {
    const { open, rename } = fs.promises;
    this.#replace([fs.promises, "open"], async (...args: Parameters<typeof open>) => {
      const path = String(args[0]);
      if (!path.startsWith(this.#root)) return open(...args);
      if (args[1] === "w+") this.#inject(`create ${path}`);
      const handle = await open(...args);
      const { fd } = handle;
      this.#paths.set(fd, path);
      (handle as unknown as NodeJS.EventEmitter).once("close", () => this.#paths.delete(fd));
      if (args[1] === "w+") this.#states.set(fs.fstatSync(fd).ino, { durable: Buffer.alloc(0), dropped: new Set() });
      return handle;
    });
    this.#replace([fs.promises, "rename"], async (from: string, to: string) => {
      if (from.startsWith(this.#root)) this.#inject(`rename ${from}`);
      return rename(from, to);
    });
  }

  #isWatched(descriptor: number): boolean {
    return this.#paths.has(descriptor);
  }

  #beforeWrite(descriptor: number, { position, sizeBytes }: { position: number; sizeBytes: number }): void {
    this.#inject(`write ${this.#paths.get(descriptor)}`);
    const { dropped } = this.#stateOf(descriptor);
    for (let at = position - (position % sectorBytes); at < position + sizeBytes; at += sectorBytes) dropped.delete(at);
  }

  #sync(descriptor: number): void {
    const operation = `sync ${this.#paths.get(descriptor)}`;
    if (fs.fstatSync(descriptor).isDirectory()) return this.#inject(operation);
    const state = this.#stateOf(descriptor);
    const current = contentsOf(descriptor);
    try {
      this.#inject(operation);
    } catch (error) {
      for (let at = 0; at < current.length; at += sectorBytes) state.dropped.add(at);
      throw error;
    }
    state.durable = merged(state, { current, sizeBytes: current.length, survives: () => true });
  }

  #inject(operation: string): void {
    const code = this.hook(operation);
    if (code !== undefined) throw Object.assign(new Error(`${code}: injected`), { code });
  }

  /**
   * Returns the modelled state of a file. If it was not created through `node:fs/promises`, its first seen contents
   * count as durable.
   */
  #stateOf(descriptor: number): FileState {
    const { ino } = fs.fstatSync(descriptor);
    const state = this.#states.get(ino) ?? { durable: contentsOf(descriptor), dropped: new Set<number>() };
    this.#states.set(ino, state);
    return state;
  }
}

function contentsOf(descriptor: number): Buffer {
  const bytes = Buffer.alloc(fs.fstatSync(descriptor).size);
  return bytes.subarray(0, fs.readSync(descriptor, bytes, 0, bytes.length, 0));
}

/**
 * Returns the durable contents, overlaid with each current sector that was not dropped and for which `survives` returns
 * true.
 */
function merged(
  state: FileState,
  { current, sizeBytes, survives }: { current: Buffer; sizeBytes: number; survives: () => boolean },
): Buffer {
  const bytes = Buffer.alloc(sizeBytes);
  state.durable.copy(bytes);
  for (let at = 0; at < Math.min(sizeBytes, current.length); at += sectorBytes) {
    if (!state.dropped.has(at) && survives()) current.copy(bytes, at, at, at + sectorBytes);
  }
  return bytes;
}
