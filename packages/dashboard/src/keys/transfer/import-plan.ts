/** Plans the import of a file into a prefix, and writes exactly what was planned. Leased keys are always skipped. */
import {
  actionOf,
  batchChanges,
  guardRevision,
  hasPrefix,
  type KeyChange,
  type KeyFileFormat,
  type KeyRecord,
  moveKey,
  moveProblem,
  openKeyFile,
  type PrefixMove,
  pairKeys,
  planImport,
  pruneProblem,
} from "@etcd-ts/data";
import { type Connection, explain, KeyValues } from "../../api/index.ts";
import { type ByteString, fromArray, prefixRange, toArray } from "../../lib/byte-string.ts";
import { counted, formatCount } from "../../lib/format.ts";
import { shownText } from "../../lib/shown-text.ts";
import { checkSize, readRecords, readRecordsOf, TransferError } from "./read-records.ts";

/** The writes of an import, and the keys that it leaves alone. */
export interface ImportPlan {
  readonly fileName: string;
  readonly changes: readonly KeyChange[];
  readonly skipped: readonly { readonly key: Uint8Array; readonly reason: string }[];
  readonly unchangedCount: number;
  readonly isAtomic: boolean;
  readonly warnings: readonly string[];
}

/** The settings of the import dialog. */
export interface ImportChoices {
  readonly format: KeyFileFormat | undefined;
  readonly isNested: boolean;
  /** Whether the prefix is put before each key. Otherwise it selects keys. */
  readonly addsPrefix: boolean;
  readonly prunes: boolean;
}

/** The account of what an import wrote, as a sentence for the user. */
export interface ImportReport {
  readonly text: string;
  readonly isComplete: boolean;
}

interface ImportOptions extends ImportChoices {
  readonly file: File;
  readonly prefix: ByteString;
  readonly signal: AbortSignal;
}

/** Validates the whole file and compares it with the cluster. Writes nothing. */
export async function planFile(connection: Connection, options: ImportOptions): Promise<ImportPlan> {
  const { prefix, prunes, signal } = options;
  const { targets, outside, warnings } = await readFile(options);

  const current = prunes
    ? (await readRecords(connection, { ...prefixRange(prefix), signal })).records
    : await readRecordsOf(connection, { wanted: targets, signal });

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
  const isAtomic = firstBatch.done === true || firstBatch.value.isOnly;
  return { fileName: options.file.name, changes, skipped, unchangedCount, warnings, isAtomic };
}

interface WriteOptions {
  readonly plan: ImportPlan;
  readonly signal: AbortSignal;
  readonly onEnded: (report: ImportReport) => void;
}

/**
 * Writes the planned changes in batches. Stops before a batch in which a key has changed since the plan was made. The
 * error reports how many keys were written, and so does `onEnded`.
 */
export async function writePlan(connection: Connection, { plan, signal, onEnded }: WriteOptions): Promise<void> {
  const { changes, fileName } = plan;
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
    onEnded({ text: `${fileName}: ${progress} Import the file again to finish it.`, isComplete: false });
    throw new TransferError(`${explain(error)} ${progress} The preview now shows what is left.`);
  }

  onEnded({ text: `Imported ${fileName}: ${tallyOf(plan)}.`, isComplete: true });
}

function tallyOf({ changes, unchangedCount, skipped }: ImportPlan): string {
  const countOf = (action: string) => changes.filter((change) => actionOf(change) === action).length;
  const counts = {
    created: countOf("create"),
    updated: countOf("update"),
    deleted: countOf("delete"),
    unchanged: unchangedCount,
    skipped: skipped.length,
  };
  return Object.entries(counts)
    .map(([name, count]) => `${formatCount(count)} ${name}`)
    .join(", ");
}

async function readFile({ file, prefix, prunes, format, isNested, addsPrefix }: ImportOptions) {
  checkSize(file.size);
  const content = new Uint8Array(await file.arrayBuffer());
  const keyFile = await openKeyFile(() => [content], { name: file.name, format, isNested }).catch((error: Error) => {
    throw new TransferError(`Cannot read ${file.name}: ${error.message}`);
  });
  checkSize(keyFile.totalBytes);

  const move = { from: toArray(addsPrefix ? "" : prefix), to: toArray(prefix) };
  const targets: KeyRecord[] = [];
  const outside: KeyRecord[] = [];
  for await (const record of keyFile.records()) {
    if (!hasPrefix(record.key, move.from)) outside.push(record);
    else targets.push(addsPrefix ? { ...record, key: prefixed(record.key, move) } : record);
  }

  const problem = targets.length === 0 ? "the file has no key with this prefix" : pruneProblem(keyFile, move.from);
  if (prunes && problem !== undefined) throw new TransferError(`Cannot delete the other keys: ${problem}.`);
  return { targets, outside, warnings: keyFile.warnings };
}

function prefixed(key: Uint8Array, move: PrefixMove): Uint8Array {
  const moved = moveKey(key, move);
  const problem = moveProblem(key, move);
  if (problem === undefined) return moved;
  throw new TransferError(`The key ${shownText(fromArray(moved))} ${problem}. Change the prefix.`);
}
