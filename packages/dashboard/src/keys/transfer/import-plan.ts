/** Plans the import of a file into a prefix. Leased keys are always skipped. */
import {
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
import type { Connection } from "../../api/index.ts";
import { type ByteString, fromArray, prefixRange, toArray } from "../../lib/byte-string.ts";
import { shownText } from "../../lib/shown-text.ts";
import { checkSize, readRecords, readRecordsOf, TransferError } from "./read-records.ts";
import type { Plan } from "./write-plan.ts";

/** The settings of the import dialog. */
export interface ImportChoices {
  readonly format: KeyFileFormat | undefined;
  readonly isNested: boolean;
  /** The prefix that selects keys of the file, and that the destination prefix replaces in each. */
  readonly filePrefix: ByteString;
  readonly prunes: boolean;
}

interface ImportOptions extends ImportChoices {
  readonly file: File;
  readonly prefix: ByteString;
  readonly signal: AbortSignal;
}

/** Validates the whole file and compares it with the cluster. Writes nothing. */
export async function planFile(connection: Connection, options: ImportOptions): Promise<Plan> {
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

  return { kind: "import", subject: options.file.name, changes, skipped, unchangedCount, warnings };
}

async function readFile({ file, prefix, prunes, format, isNested, filePrefix }: ImportOptions) {
  checkSize(file.size);
  const content = new Uint8Array(await file.arrayBuffer());
  const keyFile = await openKeyFile(() => [content], { name: file.name, format, isNested }).catch((error: Error) => {
    throw new TransferError(`Cannot read ${file.name}: ${error.message}`);
  });
  checkSize(keyFile.totalBytes);

  const move = { from: toArray(filePrefix), to: toArray(prefix) };
  const targets: KeyRecord[] = [];
  const outside: KeyRecord[] = [];
  for await (const record of keyFile.records()) {
    if (!hasPrefix(record.key, move.from)) outside.push(record);
    else targets.push(filePrefix === prefix ? record : { ...record, key: renamed(record.key, move) });
  }

  const problem = targets.length === 0 ? "the file has no key with this prefix" : pruneProblem(keyFile, move.from);
  if (prunes && problem !== undefined) throw new TransferError(`Cannot delete the other keys: ${problem}.`);
  return { targets, outside, warnings: keyFile.warnings };
}

function renamed(key: Uint8Array, move: PrefixMove): Uint8Array {
  const moved = moveKey(key, move);
  const problem = moveProblem(key, move);
  if (problem === undefined) return moved;
  throw new TransferError(`The key ${shownText(fromArray(moved))} ${problem}. Change the prefix.`);
}
