/**
 * The data volume of a simulated machine: its files, and in-memory stores that take the place of its LMDB databases.
 */

import type { Backend, Random } from "@etcd-ts/server";
import {
  DiskError,
  FakeClock,
  FakeDisk,
  type FakeDiskOptions,
  MemoryBackend,
  MemoryDisk,
} from "@etcd-ts/server/testing";
import { dataDir } from "./config-of.ts";

/** A volume that can hang, lose power and be copied. */
export class Volume {
  disk: FakeDisk;
  /** Identifies the member's data for the invariants. It changes when a store is created. */
  data: object = {};
  /** The modification times of the files for which a script has set one. The fake disk has none. */
  readonly modifiedMs = new Map<string, number>();
  /** All stores. A file in each store's folder holds its index in this list, so a store moves with its folder. */
  #stores: MemoryDisk[] = [];
  #isHung = false;
  /** A clock that serves as the queue for a hung disk's operations. They complete when `resume` advances it. */
  readonly #queue = new FakeClock();
  readonly #options: FakeDiskOptions;

  constructor(random: Random) {
    this.#options = { random, traced: false, clock: this.#queue, delayMs: () => Number(this.#isHung) };
    this.disk = new FakeDisk(this.#options);
  }

  get isHung(): boolean {
    return this.#isHung;
  }

  /** Whether a store was ever created on this volume. */
  get hasStore(): boolean {
    return this.#stores.length > 0;
  }

  /** Makes every fsync and every change of a directory wait for `resume`. */
  hang(): void {
    this.#isHung = true;
  }

  resume(): void {
    this.#isHung = false;
    this.#queue.advance(1);
  }

  /** Opens the store in a folder, and creates it if there is none. */
  openBackend(folder: string): Backend {
    const path = `${folder}/data.mdb`;
    if (this.#read(path) === undefined) {
      this.disk.place(path, Uint8Array.of(this.#stores.length));
      this.#stores.push(new MemoryDisk());
      this.data = {};
    }
    return new MemoryBackend({ disk: this.#stores[this.#read(path)![0]!]! });
  }

  /** Detaches the volume from a process that has exited. A power cut also loses unsynced data. */
  detach({ isPowerCut }: { readonly isPowerCut: boolean }): void {
    this.disk = isPowerCut ? this.disk.cutPower() : this.disk.killProcess();
    this.#stores = this.#stores.map((store) => store.copy());
  }

  /** Returns a point-in-time copy of the volume, like a hypervisor's disk snapshot. */
  copy(): Volume {
    const image = new Volume(this.#options.random);
    image.disk = this.disk.copy().killProcess(image.#options);
    image.#stores = this.#stores.map((store) => store.copy());
    return image;
  }

  /** Takes the WAL's sync mark from a later state of this volume, like a file-by-file copy that reads it last. */
  takeSyncMark(later: Volume): void {
    const path = `${dataDir}/member/wal/synced.tmp`;
    this.disk.place(path, later.disk.contents(path).slice());
  }

  /** Takes the stores from a later state of this volume, like a file-by-file copy that reads them last. */
  takeStores(later: Volume): void {
    this.#stores = later.#stores.map((store) => store.copy());
  }

  /** Resolves with the bytes of the member's WAL as Latin-1 text, which is empty if there is no WAL. */
  async walText(): Promise<string> {
    const folder = `${dataDir}/member/wal`;
    const names = (await this.disk.stat(folder)) === undefined ? [] : await this.disk.readdir(folder);
    const segments = names
      .filter((name) => name.endsWith(".wal"))
      .map((name) => this.disk.contents(`${folder}/${name}`));
    return Buffer.concat(segments).toString("latin1");
  }

  /** Returns the text of a file, which is empty if there is none. */
  textOf(path: string): string {
    return new TextDecoder().decode(this.#read(path));
  }

  #read(path: string): Uint8Array | undefined {
    try {
      return this.disk.contents(path);
    } catch (error) {
      if (error instanceof DiskError && error.code === "ENOENT") return undefined;
      throw error;
    }
  }
}
