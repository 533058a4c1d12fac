/**
 * The directory of a store, and the migration from stored format 1.
 *
 *   format2.N/data.mdb   the store. N grows with each defragmentation, snapshot or repair; the highest N is current.
 *   partial.N/           a generation that is being written. It is renamed when it is complete and synced.
 *   received.NAME/       a complete store that waits to be installed, such as a snapshot from the leader.
 *   incoming.N/          such a store while it is being written or removed.
 *   live.N/data.mdb      a store of format 1. It is only read, and removed once a store of format 2 is durable.
 *   live.999999999       a plain file. Releases with format 1 take it for their newest generation and fail to start,
 *                        where they would otherwise begin with an empty store.
 *
 * The rename is the only step that changes which data is current, so a crash at any point leaves the old or the new
 * store whole.
 */

import { mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { messageWithShortage } from "../../lib/shortage.ts";
import { StoreCorruptionError } from "../../ports/index.ts";
import { renamePathNow, syncPathNow } from "../system/system.ts";
import { dataFileOf } from "./environment.ts";
import { DataFileBuilder, DataFileReader, type OverflowCheck } from "./file/index.ts";
import type { KeyLeaves } from "./leaf-packing.ts";
import { databaseNames } from "./manifest.ts";
import { allBuckets, pageBytes } from "./record-format.ts";
import { type VerifyOptions, verifyStore } from "./verify-store.ts";
import { StoreFileBuilder, writeDataFileSync } from "./write-store-file.ts";

const format = 2;
const guardName = "live.999999999";
const guardText = "This store has format 2. Releases that read only format 1 cannot open it: see docs/upgrade.md.\n";
const generationName = /^(?:format(\d+)|live|partial|incoming)\.(\d+)$/;

/** The current store of a directory. */
export interface PreparedStore {
  readonly generation: number;
  /** For a large store, the deferred check of its overflow pages. The caller must run it. */
  readonly pendingCheck?: OverflowCheck | undefined;
  /** The leaves that bucket "key" needs. Absent for a file that has just been written, and so has no holes. */
  readonly packedLeaves?: KeyLeaves;
}

/** Returns the directory of a finished generation. */
export function generationPath(path: string, generation: number): string {
  return join(path, `format${format}.${generation}`);
}

/** Returns the data file of the current generation. It is missing unless the directory has a store of format 2. */
export function currentDataFile(path: string): string {
  return dataFileOf(generationPath(path, highest(readdirSync(path), `format${format}`)));
}

/** Creates the empty directory in which a generation is written, and returns it. */
export function beginGeneration(path: string, generation: number): string {
  const partial = join(path, `partial.${generation}`);
  rmSync(partial, { recursive: true, force: true });
  mkdirSync(partial, { mode: 0o700 });
  return partial;
}

/**
 * Makes the directory hold one verified store of format 2, and returns its generation. A missing store is created, and
 * one of format 1 is migrated. Throws `StoreCorruptionError`, with nothing changed, when the store is damaged.
 */
export function prepareStore(path: string, options: VerifyOptions): PreparedStore {
  mkdirSync(path, { recursive: true, mode: 0o700 });
  const names = readdirSync(path);
  const newer = names.find((name) => Number(generationName.exec(name)?.[1]) > format);
  if (newer !== undefined) throw new Error(`${join(path, newer)} was written by a newer release and cannot be read`);
  let generation = highest(names, `format${format}`);
  let found: Omit<PreparedStore, "generation"> = {};
  if (generation === 0) {
    const old = highest(names, "live");
    generation = 1;
    writeGeneration(path, generation, (file) =>
      old === 0 ? writeEmpty(file) : migrate(join(path, `live.${old}`), file),
    );
    syncPathNow(dirname(path));
  } else {
    const current = dataFileOf(generationPath(path, generation));
    const verified = verifyStore(current, options);
    if (verified.isWritable) found = verified;
    else writeGeneration(path, ++generation, (file) => copyRecords(current, file));
    // A killed process may have renamed the current generation without syncing the directory. Sync it before the older
    // generation is removed.
    if (verified.isWritable && names.length > 2) syncPathNow(path);
  }
  for (const name of names) {
    const isOutdated = generationName.test(name) && name !== guardName && name !== `format${format}.${generation}`;
    if (isOutdated) rmSync(join(path, name), { recursive: true, force: true });
  }
  return { ...found, generation };
}

/** Returns the highest N among the directory names of the form `prefix.N`, or 0 if there is none. */
function highest(names: readonly string[], prefix: string): number {
  const own = names.filter((name) => name.startsWith(`${prefix}.`) && name !== guardName);
  return Math.max(0, ...own.map((name) => Number(generationName.exec(name)?.[2] ?? 0)));
}

function writeGeneration(path: string, generation: number, write: (file: string) => void): void {
  const partial = beginGeneration(path, generation);
  try {
    write(dataFileOf(partial));
    syncPathNow(partial);
    writeFileSync(join(path, guardName), guardText, { mode: 0o600 });
    renamePathNow(partial, generationPath(path, generation));
  } catch (error) {
    rmSync(partial, { recursive: true, force: true });
    // The format 1 store remains the current one, so remove the guard file to let the older release start on that
    // store.
    if (generation === 1) rmSync(join(path, guardName), { force: true });
    if (error instanceof StoreCorruptionError) throw error;
    const failure = messageWithShortage(new Error(`could not write ${dataFileOf(partial)}`, { cause: error }));
    throw new Error(`${failure}; the existing data is unchanged`, { cause: error });
  }
  syncPathNow(path);
}

function writeEmpty(file: string): void {
  const builder = new StoreFileBuilder();
  writeDataFileSync(file, builder.pages, () => builder.seal());
}

/**
 * Migrates a store from format 1, whose values have no header, by copying its state as of the last synced transaction
 * into a new file.
 */
function migrate(directory: string, file: string): void {
  const builder = new StoreFileBuilder();
  DataFileReader.with(dataFileOf(directory), { overlappingSync: true }, (reader) =>
    writeDataFileSync(file, builder.pages, (flush) => {
      // A store that never committed has no databases.
      for (const bucket of reader.names.length === 0 ? [] : allBuckets) {
        reader.walk(bucket, (key, value) => {
          if (!builder.add(bucket, { key: key.slice(), value })) throw reader.corrupt("keys are out of order");
          flush();
        });
      }
      builder.seal();
    }),
  );
}

/** Copies all entries as they are, checksums included, into a file with a new free list and new meta pages. */
function copyRecords(from: string, file: string): void {
  const pages = new DataFileBuilder(databaseNames, pageBytes);
  DataFileReader.with(from, { overlappingSync: false }, (reader) =>
    writeDataFileSync(file, pages, (flush) => {
      for (const name of databaseNames) {
        reader.walk(name, (key, value) => {
          pages.tree(name).add(key.slice(), value);
          flush();
        });
      }
    }),
  );
}
