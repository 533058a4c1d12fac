/** The offline operations of `etcdutl` on a stopped host of a `FakeCluster`. */

import { BoltFile } from "@etcd-ts/bbolt";
import {
  backUpV2,
  exportSnapshot,
  exportStore,
  memberPaths,
  readSnapshotFile,
  restoreMember,
  scheduleRebuild,
} from "../../member/index.ts";
import { type Bucket, silentLogger } from "../../ports/index.ts";
import { openSha256, RecordedMetrics } from "../../ports/testing/index.ts";
import { readAppliedIndex } from "../../state/mvcc/index.ts";
import { MemoryBackend, MemoryDisk } from "../../storage/backend/testing/index.ts";
import { locateTarget } from "../backup/archive/index.ts";
import { detachFromCluster } from "../backup/index.ts";
import { extensions, kindsWithoutV2, snapshotPrefixes } from "../index.ts";
import { type JournalDatabase, restoreJournal } from "../journal/index.ts";
import type { ClusterHost, FakeCluster } from "./fake-cluster.ts";
import type { MemoryArchive } from "./memory-archive.ts";

const snapshotPath = "snapshot.db";

/** A host whose member is not running. The caller advances the cluster's clock until each operation has finished. */
export class OfflineHost {
  readonly #host: ClusterHost;
  readonly #ports;
  readonly #paths;

  constructor({ clock, random }: FakeCluster, host: ClusterHost) {
    this.#host = host;
    this.#paths = { dataDir: `${host.name}.etcd`, walDir: undefined };
    this.#ports = {
      clock,
      random,
      extensions,
      disk: host.disk,
      log: silentLogger,
      metrics: new RecordedMetrics(),
      openDigest: openSha256,
      openBackend: () => new MemoryBackend({ disk: host.store }),
    };
  }

  /** The index of the last entry that the store holds. */
  get storedIndex(): number {
    return readAppliedIndex(this.#ports.openBackend());
  }

  /** Returns a snapshot file of the data directory. */
  async saveSnapshot(): Promise<Uint8Array> {
    const options = { ...this.#paths, path: snapshotPath, skipsWal: false };
    const ports = { ...this.#ports, openBackend: () => new MemoryBackend() };
    await exportSnapshot(ports, { options, backend: this.#ports.openBackend() });
    return this.#host.disk.contents(snapshotPath);
  }

  /** Creates the data directory from a snapshot file. */
  async restoreSnapshot(bytes: Uint8Array): Promise<void> {
    const { disk } = this.#host;
    disk.place(snapshotPath, bytes);
    const file = await BoltFile.open(await disk.open(snapshotPath, "read"));
    await this.#restore(readSnapshotFile(file, { extensionPrefixes: snapshotPrefixes }));
  }

  /** Creates the data directory from the newest point of an archive. */
  async restoreArchive(archive: MemoryArchive): Promise<void> {
    await this.#restore(async (backend) => {
      const replay = await archive.restoreInto(backend, {});
      replay.close();
      detachFromCluster(replay, await locateTarget(archive.connect(), {}));
      await replay.commit();
      return replay.point.revision;
    });
  }

  /** Uploads a restored store to an empty journal. */
  uploadTo(database: JournalDatabase): Promise<void> {
    return restoreJournal({ ...this.#ports, database }, this.#ports.openBackend());
  }

  /** Converts the directory for Go etcd and deletes the store, so that the next start imports what Go would read. */
  async exportToGo(): Promise<void> {
    await exportStore(this.#ports, { options: { ...this.#paths, dropsV2: true }, backend: this.#ports.openBackend() });
    await this.#host.disk.remove(memberPaths(this.#paths).store);
    this.#host.store.take(new MemoryDisk());
  }

  /** Creates the data directory as a v2 backup of another directory on the same disk, whose store is `store`. */
  async backUpV2From(dataDir: string, store: MemoryDisk): Promise<void> {
    const source = new MemoryBackend({ disk: store });
    const all = { start: new Uint8Array(0), limit: Number.POSITIVE_INFINITY };
    const peekStore = (wanted: readonly Bucket[]) =>
      wanted.flatMap((bucket) => source.slice(bucket, all).map((entry) => ({ bucket, ...entry })));

    const paths = { from: { dataDir, walDir: undefined }, to: this.#paths };
    await backUpV2(this.#ports, { ...paths, peekStore, scratch: new MemoryBackend(), ignoredKinds: kindsWithoutV2 });
  }

  /** Discards the store, so that the next start rebuilds it. */
  async scheduleRebuild(): Promise<void> {
    await scheduleRebuild(this.#host.disk, this.#paths.dataDir);
    this.#host.store.take(new MemoryDisk());
  }

  async #restore(content: Parameters<typeof restoreMember>[2]): Promise<void> {
    const { name, url } = this.#host;
    const cluster = { initialCluster: `${name}=${url}`, initialClusterToken: "restored", advertisePeerUrls: [url] };
    await restoreMember(this.#ports, { ...this.#paths, ...cluster, name, revisionBump: 0 }, content);
  }
}
