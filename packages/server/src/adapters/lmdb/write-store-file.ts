/**
 * Writes a complete data file of format 2 in one pass, for a new store, a snapshot, a restore, a migration or a
 * defragmentation.
 */
import { closeSync, fsyncSync, openSync, writeSync } from "node:fs";
import { ended } from "../../lib/ended.ts";
import {
  type BackendEntry,
  type BackendPair,
  type Bucket,
  backendKeyBytesMax,
  type PairSlice,
  slicesOf,
} from "../../ports/index.ts";
import { BackendOverlay } from "../../storage/backend/index.ts";
import { NodeDisk } from "../os/node-disk.ts";
import { compressionFromBytes } from "./compression.ts";
import { assertSpace, dataFileOf, openEnvironment } from "./environment.ts";
import { BackgroundWriter, DataFileBuilder } from "./file/index.ts";
import { databaseNames, emptySums, encodeManifest, manifestDatabase, manifestKey } from "./manifest.ts";
import { RecordEncoder } from "./record-encoder.ts";
import { bodyDatabases, pageBytes, type StoredRecord, storedChecksum } from "./record-format.ts";
import { writeLayer } from "./write-layer.ts";

/** Maximum number of bytes staged per LMDB transaction, for key-value pairs that arrive out of order. */
const lateBatchBytes = 4 * 1024 * 1024;

/** Settings for writing a whole store. */
export interface StoreFileOptions {
  /** File size in bytes at which compression starts. Records that are added after that point are compressed. */
  readonly compressionFromBytes: number;
}

/** Builds a data file from records in key order, and its manifest. */
export class StoreFileBuilder {
  readonly pages: DataFileBuilder = new DataFileBuilder(databaseNames, pageBytes);
  readonly #encoder = new RecordEncoder();
  readonly #sums = emptySums();
  readonly #compressionFromBytes: number;

  constructor(options: StoreFileOptions = { compressionFromBytes }) {
    this.#compressionFromBytes = options.compressionFromBytes;
  }

  /**
   * Adds a record, and retains the key's buffer. Returns false if the key is out of order, and throws if it is empty or
   * too long.
   */
  add(bucket: Bucket, { key, value }: BackendEntry): boolean {
    checkKey(bucket, key);
    if (!this.pages.tree(bucket).accepts(key)) return false;
    this.#encoder.compresses = this.pages.sizeBytes >= this.#compressionFromBytes;
    this.addStored(bucket, key, this.#encoder.encode(bucket, key, value));
    return true;
  }

  /**
   * Adds an encoded record, and retains the key's buffer. The key must sort after all keys added to the bucket so far.
   */
  addStored(bucket: Bucket, key: Uint8Array, { head, body }: StoredRecord): void {
    this.pages.tree(bucket).add(key, head);
    if (body !== undefined) this.pages.tree(bodyDatabases[bucket]).add(key, body);
    this.#sums[bucket] = (this.#sums[bucket] + storedChecksum(head)) >>> 0;
  }

  /** Adds the manifest; no record may follow. */
  seal(): void {
    this.pages.tree(manifestDatabase).add(manifestKey, encodeManifest({ sums: this.#sums }));
  }
}

function checkKey(bucket: Bucket, key: Uint8Array): void {
  if (key.length > 0 && key.length <= backendKeyBytesMax) return;
  throw new Error(`bucket "${bucket}" has a key of ${key.length} bytes; the store takes 1 to ${backendKeyBytesMax}`);
}

/**
 * Writes and syncs a data file before it returns. `fill` adds the entries, and calls `flush` often enough to bound
 * memory.
 */
export function writeDataFileSync(path: string, pages: DataFileBuilder, fill: (flush: () => void) => void): void {
  const descriptor = openSync(path, "w", 0o600);
  const write = (bytes: Uint8Array, position: number) => {
    for (let at = 0; at < bytes.length; ) at += writeSync(descriptor, bytes, at, bytes.length - at, position + at);
  };
  let position = pages.firstChunkPosition;
  const flush = () => {
    if (!pages.hasChunks) return;
    for (const chunk of pages.takeChunks()) {
      write(chunk, position);
      position += chunk.length;
      pages.reuse(chunk);
    }
  };
  try {
    fill(flush);
    const metaPages = pages.finish();
    flush();
    write(metaPages, 0);
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Writes a data file into an empty directory; the caller syncs it. Each bucket's pairs should arrive in key order: the
 * first one that does not, and all after it, take the slower path through LMDB. A later pair replaces an earlier one
 * with the same key.
 */
export async function writeStoreFile(
  directory: string,
  content: AsyncIterable<BackendPair>,
  options: StoreFileOptions,
): Promise<void> {
  const slices = slicesOf(content)[Symbol.asyncIterator]();
  const builder = new StoreFileBuilder(options);
  let late: PairSlice | undefined;
  try {
    await buildStoreFile(directory, builder, async () => {
      const next = await slices.next();
      if (next.done === true) return false;
      const { bucket, entries } = next.value;
      const lateAt = entries.findIndex((entry) => !builder.add(bucket, entry));
      if (lateAt >= 0) late = { bucket, entries: entries.slice(lateAt) };
      return late === undefined;
    });
    if (late !== undefined) await putLate(directory, { first: late, rest: slices });
  } finally {
    await slices.return?.();
  }
}

/**
 * Writes the builder's pages to a data file in an empty directory. Calls `addMore` repeatedly to add records, until it
 * resolves to false. The caller must sync the file.
 */
export async function buildStoreFile(
  directory: string,
  builder: StoreFileBuilder,
  addMore: () => Promise<boolean>,
): Promise<void> {
  const { pages } = builder;
  const file = await new NodeDisk().open(dataFileOf(directory), "create");
  const writer = new BackgroundWriter(file, {
    position: pages.firstChunkPosition,
    assertSpace: (bytes) => assertSpace(file.path, { bytes, operation: "write" }),
  });
  const write = () => writer.write(pages.takeChunks(), (chunk) => pages.reuse(chunk));
  try {
    while (await addMore()) if (pages.hasChunks) await write();
    builder.seal();
    const metaPages = pages.finish();
    await write();
    await ended((done) => file.write([metaPages], 0, done));
  } finally {
    await writer.finish().finally(() => file.close());
  }
}

async function putLate(
  directory: string,
  { first, rest }: { readonly first: PairSlice; readonly rest: AsyncIterator<PairSlice> },
): Promise<void> {
  const environment = openEnvironment(directory);
  const batch = new BackendOverlay();
  const write = async () => {
    await assertSpace(environment.file, { bytes: 2 * batch.stagedBytes, operation: "write" });
    await writeLayer(environment, batch.freeze());
    batch.release();
  };
  try {
    for (let next: IteratorResult<PairSlice> = { value: first }; next.done !== true; next = await rest.next()) {
      const { bucket, entries } = next.value;
      for (const { key, value } of entries) {
        checkKey(bucket, key);
        batch.stage(bucket, key, value);
        if (batch.stagedBytes >= lateBatchBytes) await write();
      }
    }
    await write();
  } finally {
    await environment.root.close();
  }
}
