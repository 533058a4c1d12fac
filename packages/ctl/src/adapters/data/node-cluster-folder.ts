/**
 * The folder with a cluster's CA and configuration, which `etcdutl init` creates.
 * A commit writes its files below `ca/staging`, renames that to `ca/pending`, and then moves them into
 * place. The rename is the commit point: the next command discards `staging` and completes `pending`.
 */
import {
  chownSync,
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { renamePathNow, syncPathNow, system } from "@etcd-ts/server/node";
import { type ClusterFolder, commandError, type ExitError } from "../../ports/index.ts";

const privateFile = 0o600;
const privateFolder = 0o700;
const notWritable = ["EROFS", "EACCES", "EPERM"];
const lockPollMs = 50;
const lockWaitMsMax = 60_000;

/**
 * Opens the folder, waits for other commands that use it, and completes an interrupted commit. With `isReadOnly`, a
 * folder that cannot be written is read without a lock.
 */
export async function openClusterFolder(
  dir: string,
  { isReadOnly = false }: { readonly isReadOnly?: boolean | undefined } = {},
): Promise<ClusterFolder> {
  const folder = new NodeClusterFolder(dir);
  try {
    if (folder.exists("ca/lock") || folder.exists("ca/cluster.json")) await folder.lockAndRecover();
  } catch (error) {
    folder.close();
    if (!isReadOnly || !notWritable.includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
  }
  return folder;
}

class NodeClusterFolder implements ClusterFolder {
  readonly #dir: string;
  readonly #staging: string;
  readonly #pending: string;
  /** The descriptor of the lock file. For a new folder, it is undefined until the first commit. */
  #lock: number | undefined;

  constructor(dir: string) {
    this.#dir = dir;
    this.#staging = join(dir, "ca/staging");
    this.#pending = join(dir, "ca/pending");
  }

  async lockAndRecover(): Promise<void> {
    this.#lock = openSync(join(this.#dir, "ca/lock"), "a+", privateFile);
    for (let waitedMs = 0; !system.tryLock(this.#lock, "wal"); waitedMs += lockPollMs) {
      if (waitedMs >= lockWaitMsMax) throw this.#inUse();
      await sleep(lockPollMs);
    }

    rmSync(this.#staging, { recursive: true, force: true });
    if (existsSync(this.#pending)) moveInto(this.#pending, this.#dir);
  }

  read(path: string): string | undefined {
    // A read-only folder may have an interrupted commit that cannot be completed.
    const newest = [join("ca/pending", path), path].find((one) => this.exists(one));
    return newest === undefined ? undefined : readFileSync(join(this.#dir, newest), "utf8");
  }

  exists(path: string): boolean {
    // Unlike `existsSync`, this throws if the path cannot be accessed.
    return statSync(join(this.#dir, path), { throwIfNoEntry: false }) !== undefined;
  }

  commit(files: ReadonlyMap<string, string>): void {
    if (this.#lock === undefined) this.#create();

    for (const [path, content] of files) {
      const staged = join(this.#staging, path);
      mkdirSync(dirname(staged), { recursive: true, mode: privateFolder });
      writeFileSync(staged, content, { mode: privateFile, flush: true });
    }
    syncTree(this.#staging);

    renamePathNow(this.#staging, this.#pending);
    syncPathNow(dirname(this.#pending));
    moveInto(this.#pending, this.#dir);
  }

  remove(path: string): void {
    rmSync(join(this.#dir, path), { force: true });
  }

  close(): void {
    if (this.#lock !== undefined) closeSync(this.#lock);
    this.#lock = undefined;
  }

  #create(): void {
    const ca = join(this.#dir, "ca");
    mkdirSync(this.#dir, { recursive: true });
    mkdirSync(ca, { recursive: true, mode: privateFolder });
    if (readdirSync(ca).length > 0)
      throw commandError(`${ca} already exists, and init overwrites nothing: choose another folder`);

    // If two commands create the same cluster concurrently, only one of them can create the lock file.
    this.#lock = openSync(join(ca, "lock"), "wx", privateFile);
    if (!system.tryLock(this.#lock, "wal") || this.exists("ca/cluster.json")) throw this.#inUse();
  }

  #inUse(): ExitError {
    return commandError(`another etcdutl command is using ${this.#dir}: try again when it has ended`);
  }
}

/**
 * Moves the entries of `from` into `to`, merging subfolders, and removes `from`. It is safe to repeat after a crash.
 */
function moveInto(from: string, to: string): void {
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const source = join(from, entry.name);
    const target = join(to, entry.name);
    const existing = statSync(target, { throwIfNoEntry: false });
    if (existing !== undefined && entry.isDirectory()) {
      moveInto(source, target);
      continue;
    }

    // When running as root, keep the owner of the replaced file. After `sudo etcdutl cert renew`, a member that runs in
    // this folder must still be able to read its files.
    if (existing !== undefined && process.geteuid?.() === 0) chownSync(source, existing.uid, existing.gid);
    renamePathNow(source, target);
  }
  syncPathNow(to);
  rmdirSync(from);
}

function syncTree(folder: string): void {
  for (const entry of readdirSync(folder, { withFileTypes: true }))
    if (entry.isDirectory()) syncTree(join(folder, entry.name));
  syncPathNow(folder);
}
