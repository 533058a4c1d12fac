/**
 * Bounds an embedded member's wait for a data directory that is in use. A member retries its file locks for ever and
 * reports that only in its log, which an embedded member usually discards.
 */
import { NodeDisk } from "../../adapters/index.ts";
import type { Clock, DiskFile, OpenMode } from "../../ports/index.ts";

/**
 * Maximum time to wait for a file lock. It is long enough for the graceful shutdown of the directory's previous user.
 */
const lockTimeoutMs = 10_000;

interface LockTimeoutOptions {
  readonly clock: Clock;
  readonly syncs: boolean;
  /** Receives a warning when the member begins to wait for a file lock. */
  readonly warn: ((message: string) => void) | undefined;
}

/**
 * A `NodeDisk` whose `open` throws once a file's lock has been unavailable for `lockTimeoutMs`, which ends the member's
 * retries.
 */
export class LockTimeoutDisk extends NodeDisk {
  readonly #dataDir: string;
  readonly #options: LockTimeoutOptions;
  readonly #refusedSinceMs = new Map<string, number>();

  constructor(dataDir: string, options: LockTimeoutOptions) {
    super(options);
    this.#dataDir = dataDir;
    this.#options = options;
  }

  override async open(path: string, mode: OpenMode): Promise<DiskFile> {
    const sinceMs = this.#refusedSinceMs.get(path);
    if (sinceMs !== undefined && this.#options.clock.nowMs() - sinceMs >= lockTimeoutMs) {
      throw new Error(`${this.#problem}: stop that server, or choose another dataDir`);
    }

    const file = await super.open(path, mode);
    const tryLock = file.tryLock.bind(file);
    file.tryLock = () => {
      const isLocked = tryLock();
      if (isLocked) this.#refusedSinceMs.delete(path);
      else if (sinceMs === undefined) this.#beginWait(path);
      return isLocked;
    };
    return file;
  }

  get #problem(): string {
    return `data directory "${this.#dataDir}" is in use by another server`;
  }

  #beginWait(path: string): void {
    const { clock, warn } = this.#options;
    this.#refusedSinceMs.set(path, clock.nowMs());
    warn?.(`${this.#problem}: waiting up to ${lockTimeoutMs / 1000} s for it to stop`);
  }
}
