/**
 * A backend whose durability depends on a fake disk, so that a crash at any file operation also affects the store. The
 * content stays in memory. A file identifies the current version, and is replaced the same way that the real store
 * replaces its directory.
 */
import { type BackendPair, DiskError } from "../../ports/index.ts";
import type { FakeDisk } from "../../ports/testing/index.ts";
import { MemoryBackend, MemoryDisk } from "../../storage/backend/testing/index.ts";

/** Holds every version of the stores of one test, and opens the version that a fake disk's file refers to. */
export class StoreVersions {
  readonly #versions: MemoryDisk[] = [];

  /** Opens the store at `path`, which is empty if the disk has none. */
  open(disk: FakeDisk, path: string): MemoryBackend {
    const content = this.#versionAt(disk, path)?.copy() ?? new MemoryDisk();
    return new SavingBackend(content, async () => {
      const id = this.#versions.push(content.copy()) - 1;
      await disk.mkdir(path);
      const file = await disk.open(`${path}/partial`, "create");
      file.writeNow([new TextEncoder().encode(String(id))], 0);
      await file.sync();
      await file.close();
      await disk.rename(`${path}/partial`, `${path}/live`);
      await disk.syncDirectory(path);
      await disk.syncDirectory(path.slice(0, path.lastIndexOf("/")));
    });
  }

  #versionAt(disk: FakeDisk, path: string): MemoryDisk | undefined {
    try {
      return this.#versions[Number(new TextDecoder().decode(disk.contents(`${path}/live`)))];
    } catch (error) {
      if (error instanceof DiskError) return undefined;
      throw error;
    }
  }
}

class SavingBackend extends MemoryBackend {
  readonly #save: () => Promise<void>;

  constructor(content: MemoryDisk, save: () => Promise<void>) {
    super({ disk: content });
    this.#save = save;
  }

  override async commit(): Promise<void> {
    await super.commit();
    await this.#save();
  }

  override async replace(content: AsyncIterable<BackendPair>, onReplaced?: () => void): Promise<void> {
    await super.replace(content, onReplaced);
    await this.#save();
  }
}
