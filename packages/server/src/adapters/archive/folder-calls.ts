/**
 * The file system calls of folder stores, and the main function of the child process that runs them (see
 * `folder-process.ts`).
 *
 * The child receives the source text of `createFolderCalls` and `serveFolderCalls`, because the commands are bundled
 * into single files. These two functions must therefore refer to nothing but their parameters and globals.
 */
import type * as NodeFs from "node:fs";
import type { OwnerCalls } from "../os/owner-calls.ts";

/**
 * File system calls whose arguments and results can be sent between processes. They reject with the `code` of Node's
 * error.
 */
export interface FolderCalls extends OwnerCalls {
  stat(path: string): Promise<Pick<NodeFs.Stats, "size" | "dev" | "mtimeMs">>;
  /**
   * Returns the names of a folder's entries. The names of subfolders end in `/`. A folder behind a dangling link is
   * not known to be missing, so that error has no `code`.
   */
  list(path: string): Promise<string[]>;
  readFile(path: string): Promise<Uint8Array>;
  realPath(path: string): Promise<string>;
  /** Writes and fsyncs a file, with the permissions `mode` regardless of the umask. */
  writeFile(path: string, file: { bytes: Uint8Array; mode: number }): Promise<void>;
  /** Creates a folder with the permissions `fileMode`, plus an execute bit for each read bit. The parent must exist. */
  makeFolder(path: string, fileMode: number): Promise<void>;
  syncFolder(path: string): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  unlink(path: string): Promise<void>;
  removeEmptyFolder(path: string): Promise<void>;
  /** Removes a file or a folder with its content, if it exists. */
  removeAll(path: string): Promise<void>;
}

/** A call, as it is sent to the child. */
export interface FolderRequest {
  readonly id: number;
  readonly name: keyof FolderCalls;
  readonly args: readonly unknown[];
}

/** The outcome of a call. */
export interface FolderResponse {
  readonly id: number;
  readonly result?: unknown;
  readonly error?: { readonly message: string; readonly code: string | undefined };
}

/** Returns an implementation of `FolderCalls` that runs in the current process. */
export function createFolderCalls(
  { promises: fs }: typeof NodeFs,
  ownerCalls: OwnerCalls,
  syncFlags: string,
): FolderCalls {
  const ownerOnly = 0o600;
  const setgidBit = 0o2000;

  /** Rejects if the deepest part of an absolute path that exists is a link to nothing. */
  async function refuseDanglingLink(path: string): Promise<void> {
    const { dirname, resolve } = process.getBuiltinModule("node:path");
    for (let prefix = resolve(path); prefix !== dirname(prefix); prefix = dirname(prefix)) {
      const found = await fs.lstat(prefix).catch(() => undefined);
      if (found === undefined) continue;
      if (!found.isSymbolicLink() || (await fs.stat(prefix).catch(() => undefined)) !== undefined) return;

      throw new Error(`${prefix} is a link to a folder that does not exist; check that the share is mounted`);
    }
  }

  return {
    ...ownerCalls,
    readFile: fs.readFile,
    realPath: fs.realpath,
    rename: fs.rename,
    unlink: fs.unlink,
    removeEmptyFolder: fs.rmdir,

    async stat(path) {
      const { size, dev, mtimeMs } = await fs.stat(path);
      return { size, dev, mtimeMs };
    },

    async list(path) {
      const entries = await fs.readdir(path, { withFileTypes: true }).catch(async (error) => {
        if (error.code === "ENOENT") await refuseDanglingLink(path);
        throw error;
      });
      return entries.map((entry) => (entry.isDirectory() ? `${entry.name}/` : entry.name));
    },

    async writeFile(path, { bytes, mode }) {
      await fs.writeFile(path, bytes, { mode, flush: true });
      if (mode !== ownerOnly) await fs.chmod(path, mode);
    },

    async makeFolder(path, fileMode) {
      const mode = fileMode | ((fileMode & 0o444) >> 2);
      await fs.mkdir(path, { mode });
      // Preserve an inherited setgid bit, which passes the parent's group on to new files.
      if (fileMode !== ownerOnly) await fs.chmod(path, mode | ((await fs.stat(path)).mode & setgidBit));
    },

    async syncFolder(path) {
      const folder = await fs.open(path, syncFlags);
      await folder.sync().finally(() => folder.close());
    },

    async removeAll(path) {
      await fs.rm(path, { recursive: true, force: true });
    },
  };
}

/**
 * Main function of the child process: sends `"started"`, then runs the file system calls that the parent requests,
 * until the parent disconnects.
 */
export function serveFolderCalls(fs: typeof NodeFs, calls: FolderCalls): void {
  process.title = "etcd-folder-io";
  // Exit by SIGKILL, because a normal exit would wait for hung calls.
  process.on("disconnect", () => process.kill(process.pid, "SIGKILL"));
  process.on("uncaughtException", () => process.kill(process.pid, "SIGKILL"));
  // Ignore signals: systemd sends them to every process of a service, but the parent's graceful shutdown still needs
  // this child.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP", "SIGUSR1", "SIGUSR2"]) process.on(signal, () => {});

  // Close inherited files: holding LMDB's file open would keep its disk space in use after a defragmentation.
  for (const descriptor of fs.existsSync("/dev/fd") ? fs.readdirSync("/dev/fd").map(Number) : []) {
    try {
      if (fs.fstatSync(descriptor).isFile()) fs.closeSync(descriptor);
    } catch {
      // The listing includes the descriptor that was used to read `/dev/fd`, which is already closed.
    }
  }

  process.on("message", ({ id, name, args }: FolderRequest) => {
    (Reflect.apply(calls[name], calls, args) as Promise<unknown>).then(
      (result) => process.send?.({ id, result }),
      ({ message, code }: NodeJS.ErrnoException) => process.send?.({ id, error: { message, code } }),
    );
  });
  process.send?.("started");
}
