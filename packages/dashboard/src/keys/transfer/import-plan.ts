/** Plans the import of a file into a prefix, and writes exactly what was planned. Leased keys are always skipped. */
import {
  batchChanges,
  guardRevision,
  hasPrefix,
  type KeyChange,
  type KeyRecord,
  openKeyFile,
  pairKeys,
  planImport,
  pruneProblem,
} from "@etcd-ts/data";
import { type Connection, explain, KeyValues } from "../../api/index.ts";
import { type ByteString, fromArray, prefixRange, toArray } from "../../lib/byte-string.ts";
import { counted, formatCount } from "../../lib/format.ts";
import { checkSize, readRecords, TransferError } from "./read-records.ts";

/** The writes of an import, and the keys that it leaves alone. */
export interface ImportPlan {
  readonly changes: readonly KeyChange[];
  readonly skipped: readonly { readonly key: Uint8Array; readonly reason: string }[];
  readonly unchangedCount: number;
  readonly isAtomic: boolean;
  readonly warnings: readonly string[];
}

interface ImportOptions {
  readonly file: File;
  readonly prefix: ByteString;
  readonly prunes: boolean;
  readonly signal: AbortSignal;
}

/** Validates the whole file and compares it with the cluster. Writes nothing. */
export async function planFile(connection: Connection, options: ImportOptions): Promise<ImportPlan> {
  const { prefix, prunes, signal } = options;
  const { targets, outside, warnings } = await readFile(options);

  const range = prunes ? prefixRange(prefix) : spanOf(targets);
  const current = range === undefined ? [] : (await readRecords(connection, { ...range, signal })).records;

  const changes: KeyChange[] = [];
  const skipped = outside.map(({ key }) => ({ key, reason: "it is outside the prefix" }));
  let unchangedCount = 0;
  for await (const pair of pairKeys(current, targets)) {
    const step = planImport(pair, { prunes, leased: "skip" });
    if (step.kind === "write") changes.push(step.change);
    else if (step.kind === "skip") skipped.push({ key: pair.key, reason: step.reason });
    else if (step.kind === "unchanged") unchangedCount++;
  }

  const firstBatch = await batchChanges(changes).next();
  return { changes, skipped, unchangedCount, warnings, isAtomic: firstBatch.done === true || firstBatch.value.isOnly };
}

/**
 * Writes the planned changes in batches. Stops before a batch in which a key has changed since the plan was made. The error
 * reports how many keys were written.
 */
export async function writePlan(
  connection: Connection,
  { changes, signal }: { readonly changes: readonly KeyChange[]; readonly signal: AbortSignal },
): Promise<void> {
  const keyValues = new KeyValues(connection);
  let writtenCount = 0;

  try {
    for await (const batch of batchChanges(changes)) {
      signal.throwIfAborted();
      const writes = batch.changes.map((change) => ({
        key: fromArray(change.key),
        value: change.target && fromArray(change.target.value),
        seenRevision: guardRevision(change),
      }));

      if (!(await keyValues.writeAll(writes)))
        throw new TransferError("Another client changed a key after the preview.");
      writtenCount += writes.length;
    }
  } catch (error) {
    const progress = `The import stopped after ${formatCount(writtenCount)} of ${counted(changes.length, "change")}.`;
    throw new TransferError(`${explain(error)} ${progress} The preview now shows what is left.`);
  }
}

async function readFile({ file, prefix, prunes }: ImportOptions) {
  checkSize(file.size);
  const content = new Uint8Array(await file.arrayBuffer());
  const keyFile = await openKeyFile(() => [content], { name: file.name }).catch((error: Error) => {
    throw new TransferError(`Cannot read ${file.name}: ${error.message}`);
  });

  const prefixBytes = toArray(prefix);
  const targets: KeyRecord[] = [];
  const outside: KeyRecord[] = [];
  for await (const record of keyFile.records()) (hasPrefix(record.key, prefixBytes) ? targets : outside).push(record);

  const problem = targets.length === 0 ? "the file has no key with this prefix" : pruneProblem(keyFile, prefixBytes);
  if (prunes && problem !== undefined) throw new TransferError(`Cannot delete the other keys: ${problem}.`);
  return { targets, outside, warnings: keyFile.warnings };
}

/** Returns the smallest range that has all the keys, or undefined if there are none. */
function spanOf(sorted: readonly KeyRecord[]): { key: ByteString; rangeEnd: ByteString } | undefined {
  const first = sorted.at(0);
  const last = sorted.at(-1);
  return first && last && { key: fromArray(first.key), rangeEnd: `${fromArray(last.key)}\0` };
}
