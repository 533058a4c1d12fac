/**
 * `member/quarantine.json`: the durable refusal to start on a data directory, until `decide.ts` ends it.
 *
 * The operator's decision is an empty file next to it, which the server need not read, so root may create it. A
 * decision never applies to a later wait record. A waiting server adds its latest comparison to the file, for
 * `etcdutl recover`, which has no credentials for the peer port.
 */
import * as v from "valibot";
import { fieldsOf, flag, listOf, maybe } from "../../../lib/json-schema.ts";
import { memberPaths } from "../../../member/index.ts";
import { type Disk, readTextFile, replaceTextFile } from "../../../ports/index.ts";
import { writeJsonFile } from "../../recovery/index.ts";
import { type Comparison, comparisonSchema } from "../decide/choices.ts";
import { type WaitRecord, waitCodeOf } from "../decide/wait-causes.ts";

const decisions = ["rejoin", "keepData"] as const;

const waitRecordSchema = v.object({
  code: maybe(v.string()),
  reason: maybe(v.string()),
  loses: v.fallback(v.string(), "any write that only this member has"),
  mayKeepData: flag,
  rivalId: maybe(v.string()),
  rivalUrls: listOf(v.string()),
  fence: maybe(v.string()),
  witnessId: maybe(v.string()),
  successorRevision: maybe(v.number()),
  comparison: maybe(comparisonSchema),
  comparedMs: maybe(v.number()),
});

/** A wait record as it is stored, with the last comparison of a waiting server and its time in Unix milliseconds. */
export interface StoredWaitRecord extends WaitRecord {
  readonly comparison?: Comparison | undefined;
  readonly comparedMs?: number | undefined;
}

/** Returns the wait record of a data directory, if it has one. A malformed file also counts as a wait record. */
export async function readWaitRecord(disk: Disk, dataDir: string): Promise<StoredWaitRecord | undefined> {
  const paths = memberPaths({ dataDir });
  const text = await readTextFile(disk, paths.waitRecord);
  if (text === undefined) return undefined;

  const { code, reason = `${paths.waitRecord} is malformed`, ...rest } = v.parse(waitRecordSchema, fieldsOf(text));
  return { ...rest, code: waitCodeOf(code), reason, decision: await readDecision(disk, dataDir) };
}

/** Stores a new wait record atomically and durably. */
export async function writeWaitRecord(disk: Disk, dataDir: string, waitRecord: WaitRecord): Promise<void> {
  // Write any decision first, so that a crash between the two writes does not leave the member waiting.
  await writeDecision(disk, dataDir, waitRecord.decision);
  await updateWaitRecord(disk, dataDir, waitRecord);
}

/** Replaces the record of a wait record, and leaves the operator's decision as it is. */
export function updateWaitRecord(disk: Disk, dataDir: string, waitRecord: StoredWaitRecord): Promise<void> {
  return writeJsonFile(disk, memberPaths({ dataDir }).waitRecord, { ...waitRecord, decision: undefined });
}

/** Removes the wait record durably, if there is one. */
export async function removeWaitRecord(disk: Disk, dataDir: string): Promise<void> {
  const { waitRecord } = memberPaths({ dataDir });
  if ((await disk.stat(waitRecord)) === undefined) return;

  await disk.remove(waitRecord);
  await writeDecision(disk, dataDir, undefined);
}

/** Durably replaces the operator's decision, or withdraws it. */
export async function writeDecision(disk: Disk, dataDir: string, decision: WaitRecord["decision"]): Promise<void> {
  const paths = memberPaths({ dataDir });
  for (const one of decisions) await disk.remove(paths.decision[one]);
  await disk.syncDirectory(paths.member);

  if (decision !== undefined) await replaceTextFile(disk, { path: paths.decision[decision], text: "" });
}

async function readDecision(disk: Disk, dataDir: string): Promise<WaitRecord["decision"]> {
  const paths = memberPaths({ dataDir }).decision;
  for (const decision of decisions) if ((await disk.stat(paths[decision])) !== undefined) return decision;
  return undefined;
}
