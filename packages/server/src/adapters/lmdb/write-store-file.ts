/** Writes a whole data file of stored format 2 at once: for a new store, a snapshot, a restore or a migration. */
import { closeSync, fsyncSync, openSync, writeSync } from "node:fs";
import { BackendOverlay } from "../../backend/index.ts";
import { ended } from "../../lib/ended.ts";
import {
  type BackendEntry,
  type BackendPair,
  type Bucket,
  backendKeyBytesMax,
  type DiskFile,
  type PairSlice,
  slicesOf,
} from "../../ports/index.ts";
import { NodeDisk } from "../os/node-disk.ts";
import { assertSpace, dataFileOf, openEnvironment } from "./environment.ts";
import { BackgroundWriter, DataFileBuilder } from "./file/index.ts";
import { databaseNames, emptySums, encodeManifest, manifestDatabase, manifestKey } from "./manifest.ts";
import { bodiesOf, pageBytes, RecordEncoder } from "./record-format.ts";
import { writeLayer } from "./write-layer.ts";

/** Staged bytes per transaction for pairs that arrive out of order. */
const lateBatchBytes = 4 * 1024 * 1024;

/** Builds a data file from records in key order, and its manifest. */
export class StoreFileBuilder {
  readonly pages: DataFileBuilder = new DataFileBuilder(databaseNames, pageBytes);
  readonly #encoder = new RecordEncoder();
  readonly #sums = emptySums();

  /** Adds a record and keeps its key. Returns false, with nothing changed, when the key is out of order; throws when it is too long. */
  add(bucket: Bucket, { key, value }: BackendEntry): boolean {
    checkKey(bucket, key);
    const heads = this.pages.tree(bucket);
    if (!heads.accepts(key)) return false;
    const { checksum, head, body } = this.#encoder.encode(bucket, key, value);
    heads.add(key, head);
    if (body !== undefined) this.pages.tree(bodiesOf(bucket)).add(key, body);
    this.#sums[bucket] = (this.#sums[bucket] + checksum) >>> 0;
    return true;
  }

  /** Adds the manifest; no record may follow. */
  seal(): void {
    this.pages.tree(manifestDatabase).add(manifestKey, encodeManifest(this.#sums));
  }
}

function checkKey(bucket: Bucket, key: Uint8Array): void {
  if (key.length > 0 && key.length <= backendKeyBytesMax) return;
  throw new Error(`bucket "${bucket}" has a key of ${key.length} bytes; the store takes 1 to ${backendKeyBytesMax}`);
}

/** Writes and syncs a data file before it returns. `fill` adds the entries, and calls `flush` often enough to bound memory. */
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
 * Writes a data file into an empty directory; the caller syncs it. Each bucket's pairs should arrive in key order: the first one that does
 * not, and all after it, take the slower way through LMDB. A later pair replaces an earlier one with the same key.
 */
export async function writeStoreFile(directory: string, content: AsyncIterable<BackendPair>): Promise<void> {
  const slices = slicesOf(content)[Symbol.asyncIterator]();
  try {
    const file = await new NodeDisk().open(dataFileOf(directory), "create");
    const late = await writeOrdered(file, slices).finally(() => file.close());
    if (late !== undefined) await putLate(directory, { first: late, rest: slices });
  } finally {
    await slices.return?.();
  }
}

/** Writes a valid file with the pairs before the first that is out of order; returns that one with the rest of its slice. */
async function writeOrdered(file: DiskFile, slices: AsyncIterator<PairSlice>): Promise<PairSlice | undefined> {
  const builder = new StoreFileBuilder();
  const { pages } = builder;
  const writer = new BackgroundWriter(file, {
    position: pages.firstChunkPosition,
    assertSpace: (bytes) => assertSpace(file.path, { bytes, operation: "write" }),
  });
  const write = () => writer.write(pages.takeChunks(), (chunk) => pages.reuse(chunk));
  let late: PairSlice | undefined;
  try {
    while (late === undefined) {
      const next = await slices.next();
      if (next.done === true) break;
      const { bucket, entries } = next.value;
      const lateAt = entries.findIndex((entry) => !builder.add(bucket, entry));
      if (lateAt >= 0) late = { bucket, entries: entries.slice(lateAt) };
      if (pages.hasChunks) await write();
    }
    builder.seal();
    const metaPages = pages.finish();
    await write();
    await ended((done) => file.write([metaPages], 0, done));
  } finally {
    await writer.finish();
  }
  return late;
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
